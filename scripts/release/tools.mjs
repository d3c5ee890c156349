// How a release runs other programs, and where it keeps what it downloads.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../project.mjs';

const cache = join(root, '.cache', 'release');

/** Its message says all that the user needs. */
export class ReleaseError extends Error {}

export const sha256 = (bytes) => createHash('sha256').update(bytes).digest('hex');

export const isInstalled = (command) => spawnSync(command, ['--version']).error === undefined;

/** The standard output of a command that must succeed. */
export function output(command, args, options = {}) {
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    maxBuffer: 2 ** 28,
    timeout: 600_000,
    ...options,
  });
  if (status === 0) return stdout;
  throw new ReleaseError(`${command} ${args.join(' ')} failed:\n${error?.message ?? stderr}`);
}

/** A folder that goes when this process ends. */
export function scratchFolder() {
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(join(cache, 'scratch-'));
  process.setMaxListeners(0).on('exit', () => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** A folder that stays for later builds. It appears when `fill` has succeeded. */
export function keptFolder(name, fill) {
  const folder = join(cache, name);
  if (existsSync(folder)) return folder;
  const scratch = scratchFolder();
  fill(scratch);
  if (!existsSync(folder)) renameSync(scratch, folder);
  return folder;
}
