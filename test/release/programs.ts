/** Running the tools that judge a release. */
import assert from 'node:assert/strict';
import { type SpawnSyncOptions, spawn, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import type { Cleanup } from '../conformance/spawned-server.ts';
import { eventually } from '../patience.ts';

export const inProject = (...path: string[]): string => join(builtRoot, ...path);
export const hostPlatform = `${process.platform}-${process.arch}`;
export const executableFor = (platform: string): string =>
  inProject('build/release', platform, 'tnatsd');

export function attempt(
  [command = '', ...args]: readonly string[],
  options: SpawnSyncOptions = {},
) {
  const result = spawnSync(command, args, { timeout: 280_000, ...options, encoding: 'utf8' });
  assert.ifError(result.error);
  return result;
}

/** The standard output of a command that must succeed. */
export function run(command: readonly string[], options?: SpawnSyncOptions): string {
  const { status, stdout, stderr } = attempt(command, options);
  assert.equal(status, 0, `${command.join(' ')}\n${stdout}\n${stderr}`);
  return stdout;
}

/** Starts a command that is killed with its children at the end of the test. */
export function start(t: Cleanup, [command = '', ...args]: readonly string[], env = process.env) {
  const child = spawn(command, args, { env, detached: true, stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  let ended = false;
  child.stderr.on('data', (text) => (log += text));
  const exit = new Promise((resolve) => child.on('close', resolve)).finally(() => (ended = true));
  t.after(async () => {
    try {
      if (!ended) process.kill(-child.pid!, 'SIGKILL');
    } catch {
      // It has just ended.
    }
    await exit;
  });
  const find = (pattern: RegExp) => pattern.exec(log) ?? (ended && assert.fail(log));
  const logs = (pattern: RegExp) => eventually(String(pattern), () => find(pattern), 60_000);
  return { pid: child.pid!, exit, logs };
}

/** The only child of a process, which a tool has started for us. */
export const childOf = (pid: number): number => Number(run(['pgrep', '-P', String(pid)]));
