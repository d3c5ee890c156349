/** Earlier releases, built from the history. */
import { execFileSync, spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { type Cleanup, temporaryFolder } from './conformance/spawned-server.ts';

export const firstRelease = '686b493';
export const secondRelease = 'c15bc64';
/** 0.5.0, the last version without the files that show damage. */
export const releaseWithoutWitnesses = '06a3ca16';
/** 0.7.0, the last version whose small files have no checksums. */
export const releaseWithoutChecksums = '5d249d12';
/** 0.8.0, the last version that appends no checksums to the files of nats-server, and sets no tripwire for it. */
export const releaseWithoutTrailers = 'fc1ec379';
/** 0.9.0, the last version that records nothing about possible losses, or about where a source begins. */
export const releaseWithoutLossRecords = 'c90ab639';
/** 0.9.0. No older release has to work in one cluster with this version. */
export const previousRelease = 'c90ab639';
/** The stores of all these must open. */
export const allReleases = [
  firstRelease,
  secondRelease,
  releaseWithoutWitnesses,
  '2c89d6b2',
  releaseWithoutChecksums,
  releaseWithoutTrailers,
  previousRelease,
];
export const hasHistory =
  spawnSync('git', ['cat-file', '-e', firstRelease], { cwd: __PROJECT_ROOT__ }).status === 0;

/** Builds a release, and returns the command that runs it. */
export function releasedProgram(t: Cleanup, commit: string): [node: string, script: string] {
  const cwd = temporaryFolder(t);
  const input = execFileSync('git', ['archive', commit], {
    cwd: __PROJECT_ROOT__,
    maxBuffer: 1 << 30,
  });
  execFileSync('tar', ['-x'], { cwd, input });
  symlinkSync(join(__PROJECT_ROOT__, 'node_modules'), join(cwd, 'node_modules'));
  // The build script would install packages again, and so empty the directory behind the link.
  const build = "import('./scripts/bundle.mjs').then(({ buildDist }) => buildDist())";
  execFileSync(process.execPath, ['-e', build], { cwd });
  return [process.execPath, join(cwd, 'bin/nats-server.cjs')];
}

/** Returns what runs it in the place of this version, with the same arguments. */
export function buildRelease(t: Cleanup, commit = previousRelease): string[] {
  const [, script] = releasedProgram(t, commit);
  return ['sh', '-c', 'node=$1; shift 2; exec "$node" "$0" "$@"', script];
}
