/**
 * The directory that holds the backups. Each is a folder named after its time in UTC, with `-incomplete` at its end until
 * all of it is written and checked. Nothing with another name is ever deleted.
 */
import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { manifestName, syncPath } from './manifest.ts';

const incomplete = '-incomplete';
const backupName = /^\d{4}-\d\d-\d\dT\d{6}Z(-incomplete)?$/;

/** Makes the folder of a new backup, which only its owner can read. */
export async function beginBackup(directory: string): Promise<{ folder: string; time: string }> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  for (;;) {
    const time = new Date().toISOString();
    const complete = join(directory, time.replace(/:|\.\d+/g, ''));
    const folder = complete + incomplete;
    if (!existsSync(complete) && !existsSync(folder)) {
      await mkdir(folder, { mode: 0o700 });
      return { folder, time };
    }
    await pause(200);
  }
}

/** Resolves with the final path. */
export async function completeBackup(folder: string): Promise<string> {
  const complete = folder.slice(0, -incomplete.length);
  await rename(folder, complete);
  await syncPath(dirname(complete));
  return complete;
}

/** Oldest first. */
async function backupsIn(directory: string): Promise<string[]> {
  const names = (await readdir(directory)).filter((name) => backupName.test(name));
  return names.sort().map((name) => join(directory, name));
}

/** For each stream that `compare` finds, the newest complete backup before `latest` in which it does. */
export async function lastBackupsOf(
  compare: (earlier: string, later: string) => Promise<string[]>,
  latest: string,
): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for (const path of await backupsIn(dirname(latest))) {
    if (basename(path) >= basename(latest) || path.endsWith(incomplete)) continue;
    // A damaged backup must not keep new ones from being made.
    for (const label of await compare(path, latest).catch(() => [])) found.set(label, path);
  }
  return found;
}

/**
 * Keeps `keep` complete backups, and `latest` among them. An incomplete one never displaces a complete one: it displaces
 * only other incomplete ones. Resolves with what was deleted.
 */
export async function deleteOldBackups(
  latest: string,
  keep: number,
  spared: readonly string[],
): Promise<string[]> {
  const older = (await backupsIn(dirname(latest))).filter((path) => path < latest);
  const failed = older.filter((path) => path.endsWith(incomplete));
  const complete = older.filter((path) => !path.endsWith(incomplete) && !spared.includes(path));
  const surplus = (paths: string[]): string[] =>
    paths.slice(0, Math.max(0, paths.length - (keep - 1)));
  const doomed = latest.endsWith(incomplete) ? surplus(failed) : [...failed, ...surplus(complete)];
  for (const path of doomed) {
    // A backup that is half deleted must not look complete.
    const renamed = path.endsWith(incomplete) ? path : path + incomplete;
    await rename(path, renamed);
    await rm(renamed, { recursive: true, force: true });
  }
  return doomed;
}

/** `path` is one backup, or a directory whose newest complete backup is meant. Throws if there is none. */
export async function findBackup(path: string): Promise<string> {
  if (existsSync(join(path, manifestName))) return path;
  const all = existsSync(path) ? await backupsIn(path) : [];
  const newest = all.findLast((one) => !one.endsWith(incomplete));
  if (newest !== undefined) return newest;
  throw new Error(`${path} holds no complete backup: name a directory that "backup create" wrote`);
}
