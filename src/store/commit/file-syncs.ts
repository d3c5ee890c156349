/** Syncs files and the directories whose entries changed. */
import { eachFile, manyFiles } from './each-file.ts';
import type { FileAccess } from './file-access.ts';
import type { JournaledFile } from './journaled-file.ts';
import type { SyncPace } from './sync-pace.ts';

/** Everything of the file so far is durable, its entry in the directory as well. */
export async function syncFile(access: FileAccess, file: JournaledFile): Promise<void> {
  await file.sync();
  await syncNewEntry(access, file);
}

async function syncNewEntry(access: FileAccess, file: JournaledFile): Promise<void> {
  if (file.created) await syncStaying(access, file.directoryPath, [file]);
}

/**
 * The same for many, of which the disk gets `sideBySide` at a time. All are tried; resolves with the last error.
 */
export async function syncFiles(
  access: FileAccess,
  files: readonly JournaledFile[],
  sideBySide: number,
  pace: SyncPace,
): Promise<Error | undefined> {
  const areMany = files.length > manyFiles.from;
  const atOnce = areMany ? manyFiles.atOnce : sideBySide;
  const isInLine = areMany && sideBySide === 1;
  const byDirectory = new Map<string, JournaledFile[]>();
  const failed = await eachFile(files, atOnce, async (file) => {
    if (isInLine) await pace.turn();
    await file.sync(isInLine);
    access.onSynced();
    if (!file.created) return;
    const inside = byDirectory.get(file.directoryPath);
    if (inside === undefined) byDirectory.set(file.directoryPath, [file]);
    else inside.push(file);
  });
  const failedDirectory = await eachFile([...byDirectory], atOnce, async ([directory, inside]) => {
    if (isInLine) await pace.turn();
    await syncStaying(access, directory, inside, isInLine);
    access.onSynced();
  });
  return failedDirectory ?? failed;
}

/** The entries of those that are not removed; the directory cannot go meanwhile. */
async function syncStaying(
  access: FileAccess,
  directory: string,
  files: readonly JournaledFile[],
  isOneOfMany = false,
): Promise<void> {
  const undecided = () => files.find(({ leaving }) => leaving !== undefined);
  for (let file = undecided(); file !== undefined; file = undecided()) await file.leaving;
  const staying = files.filter(({ gone }) => !gone);
  if (staying.length === 0) return;
  for (const file of staying) file.enter();
  try {
    await syncEntries(access, directory, staying, isOneOfMany);
  } finally {
    for (const file of staying) file.exit();
  }
}

/** Part of a step: nothing may wait here but for the disk. */
export async function syncEntries(
  access: FileAccess,
  directory: string,
  files: readonly JournaledFile[],
  isOneOfMany = false,
): Promise<void> {
  // What is renamed meanwhile needs another sync.
  const made = files.map(({ entriesMade }) => entriesMade);
  await access.syncDirectory(directory, isOneOfMany);
  files.forEach((file, i) => {
    file.entriesSynced = Math.max(file.entriesSynced, made[i] as number);
  });
}
