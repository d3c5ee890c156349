/** The client's side of the tests with a bucket: its settings, the S3 client, and the program. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CheckHost } from '../../src/cli/offload/bucket-check.ts';
import { emptyTls } from '../../src/options/default-options.ts';
import type { HttpSender } from '../../src/platform/http-client.ts';
import { nodePlatform } from '../../src/platform/node/node.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { workTurns } from '../../src/platform/work-turns.ts';
import { S3Bucket, type S3Limits } from '../../src/s3/s3-bucket.ts';
import { emptyS3Settings, type S3Settings } from '../../src/s3/s3-settings.ts';
import { NodeHttpClient } from '../../src/transport/http/http-client.ts';
import { type Cleanup, temporaryFolder } from '../conformance/spawned-server.ts';

export const credentials = {
  accessKey: 'TESTACCESSKEY0123456',
  secretKey: 'TestSecret0123456789abc',
};

export function settingsFor(endpoint: string, more: Partial<S3Settings> = {}): S3Settings {
  const place = { endpoint, bucket: 'logs', prefix: 'prod', pathStyle: true };
  return { ...emptyS3Settings(), ...place, ...credentials, ...more };
}

/**
 * Every request goes to the port of its URL on 127.0.0.1, whatever its host name, and keeps its Host header. So no name is resolved.
 * Pauses between attempts are a hundred times shorter than real ones.
 */
export function hostFor(t: Cleanup, { caFile }: S3Settings): CheckHost {
  const client = new NodeHttpClient(caFile === '' ? undefined : { ...emptyTls(), caFile });
  t.after(() => client.close());
  const http: HttpSender = {
    send: (request, limits) =>
      client.send({ ...request, url: request.url.replace(/\/\/[^:/]+/, '//127.0.0.1') }, limits),
  };
  const { clock, timers, random, scheduler, disk } = nodePlatform();
  const after = (ms: number, callback: () => void) =>
    timers.after(ms <= 400 ? ms / 100 : ms, callback);
  return { http, clock, timers: { after }, random, disk, turns: workTurns(scheduler) };
}

/** It makes three attempts unless `limits` say otherwise. */
export function openBucket(
  t: Cleanup,
  settings: S3Settings,
  limits: Partial<S3Limits> = {},
): S3Bucket {
  return new S3Bucket(settings, hostFor(t, settings), { attemptsMax: 3, ...limits });
}

export function configOf(settings: S3Settings, inJetStream = ''): string {
  const lines = Object.entries(settings).map(([name, value]) => {
    const key = name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    return `${key}: ${JSON.stringify(value)}`;
  });
  return `jetstream {\n${inJetStream}\noffload {\n${lines.join('\n')}\n}\n}\n`;
}

export function assertNoSecret(text: string): void {
  for (const secret of [...Object.values(credentials), 'Signature='])
    assert.ok(!text.toLowerCase().includes(secret.toLowerCase()), `${secret} is in: ${text}`);
}

export interface ProgramRun {
  readonly child: ChildProcess;
  /** All that it printed, then `exit` and its code. It rejects if a secret was printed. */
  readonly output: Promise<string>;
}

/** Runs the program with `-c` and a file that has this configuration. */
export function runProgram(
  t: Cleanup,
  words: string[],
  config: string,
  env = process.env,
): ProgramRun {
  const file = join(temporaryFolder(t), 'server.conf');
  writeFileSync(file, config);
  const program = join(builtRoot, 'bin/tnatsd.cjs');
  const child = spawn(process.execPath, [program, ...words, '-c', file], { env });
  t.after(() => void child.kill('SIGKILL'));
  let text = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (text += chunk));
  const output = once(child, 'close').then(([code]) => {
    assertNoSecret(text);
    return `${text}exit ${code}`;
  });
  return { child, output };
}

export function runCheck(t: Cleanup, settings: S3Settings): Promise<string> {
  return runProgram(t, ['offload', 'check'], configOf(settings)).output;
}
