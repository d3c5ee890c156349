/** MinIO as a real S3 server on loopback, with the bucket `logs`, which keeps versions. `.ci/install minio` installs it. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { atOnce } from '../../src/platform/work-turns.ts';
import { hashBody, signRequest } from '../../src/s3/sign-request.ts';
import type { Cleanup } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import { eventually, patienceMs, pause } from '../patience.ts';
import { credentials, hostFor, settingsFor } from './client.ts';

const program = join(projectRoot, '.cache/minio/bin/minio');
/** The name of the one key of its key management. */
export const kmsKey = 'of-the-bucket';

export class Minio {
  readonly url: string;
  private readonly t: Cleanup;

  private constructor(t: Cleanup, port: number) {
    this.t = t;
    this.url = `http://127.0.0.1:${port}`;
  }

  /** The server and its files end with the test. */
  static async start(t: Cleanup): Promise<Minio> {
    assert.ok(existsSync(program), `${program} is missing: run .ci/install minio`);
    const port = await freePort();
    const folder = mkdtempSync(join(tmpdir(), 'tnatsd-minio-'));
    const env = {
      HOME: folder,
      MINIO_ROOT_USER: credentials.accessKey,
      MINIO_ROOT_PASSWORD: credentials.secretKey,
      MINIO_KMS_SECRET_KEY: `${kmsKey}:${Buffer.alloc(32, 7).toString('base64')}`,
      // Without these it would open a port for its console, and look for a newer version.
      MINIO_BROWSER: 'off',
      MINIO_UPDATE: 'off',
    };
    const flags = ['--quiet', '--address', `127.0.0.1:${port}`];
    const child = spawn(program, ['server', ...flags, join(folder, 'data')], {
      env,
      stdio: 'ignore',
    });
    const ended = once(child, 'close');
    t.after(async () => {
      child.kill('SIGKILL');
      await ended;
      rmSync(folder, { recursive: true, force: true });
    });
    const minio = new Minio(t, port);
    const hasBucket = (): Promise<boolean> =>
      minio.send('PUT').then(
        () => true,
        () => pause(200).then(() => false),
      );
    await eventually('MinIO', hasBucket, 3 * patienceMs);
    await minio.send(
      'PUT',
      'versioning',
      '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>',
    );
    return minio;
  }

  /** A request for the bucket, or for one of its settings. Rejects unless it succeeds. */
  async send(method: 'GET' | 'PUT', setting?: string, text?: string): Promise<string> {
    const settings = settingsFor(this.url);
    const request = {
      method,
      query: setting === undefined ? {} : { [setting]: '' },
      ...(text !== undefined && { body: atOnce(hashBody(Buffer.from(text))) }),
    };
    const signed = signRequest(settings, request, Date.now(), undefined);
    const { status, body } = await hostFor(this.t, settings).http.send(signed, {
      timeoutMs: patienceMs,
      bytesMax: 1 << 20,
    });
    assert.ok(status < 300, `${status} ${body}`);
    return body.toString();
  }
}
