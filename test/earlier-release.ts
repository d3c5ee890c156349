/** Earlier releases, built from the history. */
import { execFileSync, spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { type Cleanup, temporaryFolder } from './conformance/spawned-server.ts';

export const release = 'c15bc64';
export const lastRelease = '06a3ca16';
export const hasHistory =
  spawnSync('git', ['cat-file', '-e', release], { cwd: __PROJECT_ROOT__ }).status === 0;

/** Returns what runs it in the place of this version, with the same arguments. */
export function buildRelease(t: Cleanup, commit = release): string[] {
  const cwd = temporaryFolder(t);
  const input = execFileSync('git', ['archive', commit], {
    cwd: __PROJECT_ROOT__,
    maxBuffer: 1 << 30,
  });
  execFileSync('tar', ['-x'], { cwd, input });
  symlinkSync(join(__PROJECT_ROOT__, 'node_modules'), join(cwd, 'node_modules'));
  execFileSync(process.execPath, ['scripts/build.mjs'], { cwd });
  return ['sh', '-c', 'node=$1; shift 2; exec "$node" "$0" "$@"', join(cwd, 'bin/nats-server.cjs')];
}
