/**
 * What `--keep` deletes. The last backup of a stream that was deleted, or that has begun again, is never deleted, and neither is the last
 * whole one of a damaged stream. Its backup is
 * reduced to such streams instead, so that it does not take the space of a whole one.
 */
import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { backupsIn, deleteBackup, kindOf, renameBackup } from './backup-folders.ts';
import { labelOf } from './lost-streams.ts';
import {
  lossesIn,
  type Manifest,
  readManifest,
  type SavedStream,
  streamFolder,
  writeManifest,
} from './manifest.ts';

export interface Present {
  /** The backup of this run. */
  readonly latest: string;
  /** Whether this run knows that the stream does not exist. */
  isGone(saved: SavedStream): boolean;
  /** For each stream that has begun again, the last backup from before. */
  readonly lost: ReadonlyMap<string, string>;
  say(line: string): void;
}

/** Keeps `keep` complete backups, with the latest among them. An incomplete one displaces only other incomplete ones. */
export async function deleteOldBackups(present: Present, keep: number): Promise<void> {
  const older = await olderThan(present.latest);
  const failed = older.filter((path) => kindOf(path) === 'incomplete');
  const complete = older.filter((path) => kindOf(path) === 'complete');
  const surplus = (paths: string[]): string[] =>
    paths.slice(0, Math.max(0, paths.length - (keep - 1)));
  const isComplete = kindOf(present.latest) === 'complete';
  for (const path of isComplete ? [...surplus(complete), ...failed].sort() : surplus(failed))
    await discard(path, present);
}

/** Deletes the oldest incomplete backup of an earlier run. Resolves with false if there is none. */
export async function makeRoom(present: Present): Promise<boolean> {
  const oldest = (await olderThan(present.latest)).find((path) => kindOf(path) === 'incomplete');
  if (oldest !== undefined) await discard(oldest, present);
  return oldest !== undefined;
}

async function olderThan(latest: string): Promise<string[]> {
  return (await backupsIn(dirname(latest))).filter((path) => path < latest);
}

async function discard(path: string, present: Present): Promise<void> {
  const manifest = await readManifest(path).catch(() => undefined);
  const lasts = new Set(manifest && (await lastOfTheirStreams(path, manifest, present)));
  if (manifest === undefined || lasts.size === 0) {
    await deleteBackup(path);
    return present.say(`Deleted the old backup ${path}`);
  }
  const kept = await renameBackup(path, 'kept');
  // This comes first, because the disk may have no room for the new manifest.
  for (const saved of allOf(manifest))
    if (!lasts.has(saved)) await rm(streamFolder(kept, saved), { recursive: true, force: true });
  await writeManifest(kept, {
    time: manifest.time,
    streams: manifest.streams.filter((saved) => lasts.has(saved)),
    offloaded: manifest.offloaded.filter((saved) => lasts.has(saved)),
    errors: lossesIn([...lasts]),
  });
  const labels = [...lasts].map(labelOf).join(', ');
  present.say(`Deleted the old backup ${path}, except for ${labels}, which ${kept} has now`);
}

const allOf = ({ streams, offloaded }: Manifest): SavedStream[] => [...streams, ...offloaded];

async function lastOfTheirStreams(
  path: string,
  manifest: Manifest,
  present: Present,
): Promise<SavedStream[]> {
  const later = (await backupsIn(dirname(path))).filter((one) => one > path);
  const [whole, damaged] = [new Set<string>(), new Set<string>()];
  let inNext: Set<string> | undefined;
  for (const one of later) {
    const streams = await readManifest(one).then(allOf, () => []);
    for (const saved of streams) (saved.loss ? damaged : whole).add(labelOf(saved));
    if (kindOf(one) === 'complete') inNext ??= new Set(streams.map(labelOf));
  }
  return allOf(manifest).filter((saved) => {
    const label = labelOf(saved);
    // A stream that has this name again may be another one.
    const wasDeleted = kindOf(path) === 'complete' && inNext?.has(label) === false;
    const isLast = !whole.has(label) && (damaged.has(label) ? !saved.loss : present.isGone(saved));
    return wasDeleted || isLast || present.lost.get(label) === path;
  });
}
