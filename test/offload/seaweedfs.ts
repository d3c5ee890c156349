/** SeaweedFS as a real S3 server on loopback, with the bucket `logs`. `.ci/install seaweedfs` installs it. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { signRequest } from '../../src/s3/sign-request.ts';
import type { Cleanup } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import { eventually, patienceMs, pause } from '../patience.ts';
import { credentials, hostFor, settingsFor } from './client.ts';

export const weed = join(projectRoot, '.cache/seaweedfs/bin/weed');
/** The server takes the bucket from host names below this one. */
export const domain = 's3.test';
/** Access keys with fewer permissions than `credentials`. They have the same secret. */
export const limitedKeys = { reader: 'READERACCESSKEY', writer: 'WRITERACCESSKEY' };

const admin = 'ADMINACCESSKEY';
const startMsMax = 3 * patienceMs;

function identities(): string {
  const identity = (accessKey: string, actions: string[]) => ({
    name: accessKey,
    credentials: [{ accessKey, secretKey: credentials.secretKey }],
    actions,
  });
  return JSON.stringify({
    identities: [
      identity(admin, ['Admin']),
      identity(credentials.accessKey, ['Read', 'Write', 'List']),
      identity(limitedKeys.reader, ['Read', 'List']),
      identity(limitedKeys.writer, ['Write']),
    ],
  });
}

/** All eight ports are named, because the defaults are fixed numbers or lie 10,000 above another port. */
export async function portFlags(s3Port: number): Promise<string[]> {
  const others = ['master', 'volume', 'filer'].flatMap((part) => [
    `${part}.port`,
    `${part}.port.grpc`,
  ]);
  const flags = [...others, 's3.port.grpc'].map(async (name) => `-${name}=${await freePort()}`);
  return [...(await Promise.all(flags)), `-s3.port=${s3Port}`];
}

/** A server that was killed leaves Unix sockets in /tmp, which are named after its ports. */
export function removeSockets(flags: readonly string[]): void {
  for (const flag of flags) {
    const [, part, grpc, port] = /^-(\w+)\.port(\.grpc)?=(\d+)$/.exec(flag) ?? [];
    rmSync(`/tmp/seaweedfs-${part}${grpc ? '-grpc' : ''}-${port}.sock`, { force: true });
  }
}

export class SeaweedFs {
  readonly url: string;
  private log = '';
  private hasEnded = false;

  private constructor(port: number) {
    this.url = `http://127.0.0.1:${port}`;
  }

  /** Resolves when objects can be written. The server and its files end with the test. */
  static async start(t: Cleanup): Promise<SeaweedFs> {
    assert.ok(existsSync(weed), `${weed} is missing: run .ci/install seaweedfs`);
    const port = await freePort();
    const server = new SeaweedFs(port);
    const flags = await portFlags(port);
    server.spawn(t, flags);
    await server.createBucket(t);
    await server.warmUp(flags.find((flag) => flag.startsWith('-master.port='))!.split('=')[1]!);
    return server;
  }

  private spawn(t: Cleanup, ports: string[]): void {
    const folder = mkdtempSync(join(tmpdir(), 'tnatsd-weed-'));
    writeFileSync(join(folder, 's3.json'), identities());
    const flags = [
      ...['-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false', ...ports],
      ...['-s3', '-s3.port.iceberg=0', '-s3.config=s3.json', `-s3.domainName=${domain}`],
      ...['-dir=.', '-volume.max=64', '-volume.minFreeSpace=0'],
    ];
    // It would take credentials and settings from our environment and home folder.
    const env = { HOME: folder, TMPDIR: folder };
    const child = spawn(weed, ['-logtostderr', 'server', ...flags], { cwd: folder, env });
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => (this.log = (this.log + chunk).slice(-8_000)));
    const ended = once(child, 'close').then(() => (this.hasEnded = true));
    const kill = (): void => void child.kill('SIGKILL');
    process.once('exit', kill);
    t.after(async () => {
      kill();
      await ended;
      process.off('exit', kill);
      removeSockets(ports);
      rmSync(folder, { recursive: true, force: true });
    });
  }

  private async createBucket(t: Cleanup): Promise<void> {
    const settings = settingsFor(this.url, { accessKey: admin });
    const { http } = hostFor(t, settings);
    await this.until('the bucket', async () => {
      const request = signRequest(settings, { method: 'PUT' }, Date.now(), undefined);
      const { status } = await http.send(request, { timeoutMs: patienceMs, bytesMax: 10_000 });
      return status === 200 || status === 409;
    });
  }

  /**
   * Version 4.18 finds a place for one write, and then for no other until 15 seconds after its start. A client that gave up on a write
   * in that time would see its object appear later. So this asks the master for a place twice.
   */
  private async warmUp(masterPort: string): Promise<void> {
    const url = `http://127.0.0.1:${masterPort}/dir/assign?collection=logs`;
    const hasPlace = async (): Promise<boolean> => {
      const response = await fetch(url, { signal: AbortSignal.timeout(patienceMs) });
      return (await response.text()).includes('"fid"');
    };
    for (let i = 0; i < 2; i++) await this.until('a place for a write', hasPlace);
  }

  private async until(what: string, isDone: () => Promise<boolean>): Promise<void> {
    const look = async (): Promise<boolean> => {
      assert.ok(!this.hasEnded, 'SeaweedFS has ended');
      if (await isDone().catch(() => false)) return true;
      await pause(100);
      return false;
    };
    await eventually(what, look, startMsMax).catch((error: Error) => {
      assert.fail(`${error.message}\n${this.log}`);
    });
  }
}
