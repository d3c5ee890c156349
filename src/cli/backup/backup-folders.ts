/**
 * The directory that holds the backups. Each is a folder named after its time in UTC, with `-incomplete` at its end until
 * all of it is written and checked. One that ends in `-kept` has what is left of a deleted backup (old-backups.ts). Nothing with
 * another name is ever deleted.
 */
import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { manifestName, syncPath } from './manifest.ts';

const endings = { complete: '', incomplete: '-incomplete', kept: '-kept' } as const;
const backupName = /^\d{4}-\d\d-\d\dT\d{6}Z(-incomplete|-kept)?$/;

export type BackupKind = keyof typeof endings;

export function kindOf(path: string): BackupKind {
  if (path.endsWith(endings.incomplete)) return 'incomplete';
  return path.endsWith(endings.kept) ? 'kept' : 'complete';
}

/** Chooses the folder of a new backup. */
export async function nextBackup(directory: string): Promise<{ folder: string; time: string }> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  for (;;) {
    const time = new Date().toISOString();
    const complete = join(directory, time.replace(/:|\.\d+/g, ''));
    if (!Object.values(endings).some((ending) => existsSync(complete + ending)))
      return { folder: complete + endings.incomplete, time };
    await pause(200);
  }
}

/** Only its owner can read the folder. */
export async function beginBackup(folder: string): Promise<void> {
  await mkdir(folder, { mode: 0o700 });
}

/** Resolves with the new path. */
export async function renameBackup(path: string, kind: BackupKind): Promise<string> {
  const renamed = path.slice(0, path.length - endings[kindOf(path)].length) + endings[kind];
  await rename(path, renamed);
  await syncPath(dirname(renamed));
  return renamed;
}

export async function deleteBackup(path: string): Promise<void> {
  // A backup that is half deleted must not look complete, and must not list streams that it lacks.
  const renamed = kindOf(path) === 'incomplete' ? path : await renameBackup(path, 'incomplete');
  await rm(join(renamed, manifestName), { force: true });
  await rm(renamed, { recursive: true, force: true });
}

/** Oldest first. */
export async function backupsIn(directory: string): Promise<string[]> {
  const names = (await readdir(directory)).filter((name) => backupName.test(name));
  return names.sort().map((name) => join(directory, name));
}

/** For each stream that `compare` finds, the newest complete or kept backup before `latest` in which it does. */
export async function lastBackupsOf(
  compare: (earlier: string, later: string) => Promise<string[]>,
  latest: string,
): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for (const path of await backupsIn(dirname(latest))) {
    if (basename(path) >= basename(latest) || kindOf(path) === 'incomplete') continue;
    // A damaged backup must not keep new ones from being made.
    for (const label of await compare(path, latest).catch(() => [])) found.set(label, path);
  }
  return found;
}

/** `path` is one backup, or a directory whose newest complete backup is meant. Throws if there is none. */
export async function findBackup(path: string): Promise<string> {
  if (existsSync(join(path, manifestName))) return path;
  const all = existsSync(path) ? await backupsIn(path) : [];
  const newest = all.findLast((one) => kindOf(one) === 'complete');
  if (newest !== undefined) return newest;
  throw new Error(`${path} holds no complete backup: name a directory that "backup create" wrote`);
}
