/** Earlier releases, built from the history. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempDisposableSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../src/base/test-support/project-root.ts';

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
/** 0.10.0. No older release has to work in one cluster with this version. */
export const previousRelease = '657b3229';
/** The stores of all these must open. */
export const allReleases = [
  firstRelease,
  secondRelease,
  releaseWithoutWitnesses,
  '2c89d6b2',
  releaseWithoutChecksums,
  releaseWithoutTrailers,
  releaseWithoutLossRecords,
  previousRelease,
];
export const hasHistory =
  spawnSync('git', ['cat-file', '-e', firstRelease], { cwd: projectRoot }).status === 0;

const releases = join(projectRoot, '.cache/releases');

/** Each release is built once, with the packages of its own lock file. Test files that run side by side may both do that. */
function build(commit: string, target: string): void {
  mkdirSync(releases, { recursive: true });
  using scratch = mkdtempDisposableSync(join(releases, 'new-'));
  const cwd = join(scratch.path, commit);
  const input = execFileSync('git', ['archive', `--prefix=${commit}/`, commit], {
    cwd: projectRoot,
    maxBuffer: 1 << 30,
  });
  execFileSync('tar', ['-x'], { cwd: scratch.path, input });
  execFileSync(process.execPath, ['scripts/build.mjs'], { cwd, stdio: 'pipe' });
  for (const name of ['node_modules', 'src', 'test']) rmSync(join(cwd, name), { recursive: true });
  try {
    renameSync(cwd, target);
  } catch (error) {
    if (!existsSync(target)) throw error;
  }
}

/** The command that runs a release. */
export function releasedProgram(commit: string): [node: string, script: string] {
  const folder = join(releases, commit);
  if (!existsSync(folder)) build(commit, folder);
  return [process.execPath, join(folder, 'bin/nats-server.cjs')];
}

/** Returns what runs it in the place of this version, with the same arguments. */
export function buildRelease(commit = previousRelease): string[] {
  const [, script] = releasedProgram(commit);
  return ['sh', '-c', 'node=$1; shift 2; exec "$node" "$0" "$@"', script];
}
