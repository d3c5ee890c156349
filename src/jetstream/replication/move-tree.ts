/** Folders that go into quarantine or come out of it, which may be on another file system. */
import { basename, dirname } from 'node:path';
import type { Disk } from '../../platform/disk.ts';
import { removeTree } from '../../platform/files/read-if-there.ts';
import { makeDirectory, replaceFile } from '../../platform/files/replace-file.ts';
import { directoryPermissions, filePermissions } from '../../store/file/store-parts.ts';
import { storeNames } from '../../store/format/meta-files.ts';

/** After a crash the folder is whole in at least one of the two places, and a start removes a part that is left. */
export async function moveTree(disk: Disk, from: string, to: string): Promise<void> {
  await makeDirectory(disk, dirname(to), directoryPermissions);
  try {
    await disk.rename(from, to);
    await disk.syncDirectory(dirname(to));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error;
    await copyTree(disk, from, to);
    await replaceFile(disk, `${from}/${storeNames.unfinished}`, Buffer.alloc(0), filePermissions);
    await removeTree(disk, from);
  }
  await disk.syncDirectory(dirname(from));
}

/** The copy gets its name when it is complete. */
export async function copyTree(disk: Disk, from: string, to: string): Promise<void> {
  const unfinished = unfinishedPlace(to);
  await removeUnfinishedCopy(disk, to);
  await copy(disk, from, unfinished);
  await disk.rename(unfinished, to);
  await disk.syncDirectory(dirname(to));
}

/** Removes what an interrupted or failed copy to `to` has left behind. */
export async function removeUnfinishedCopy(disk: Disk, to: string): Promise<void> {
  const unfinished = unfinishedPlace(to);
  if ((await disk.stat(unfinished)) !== undefined) await removeTree(disk, unfinished);
}

function unfinishedPlace(to: string): string {
  return `${dirname(to)}/.${basename(to).slice(0, 60)}`;
}

async function copy(disk: Disk, from: string, to: string): Promise<void> {
  if ((await disk.stat(from))?.isDirectory !== true)
    return replaceFile(disk, to, await disk.readFile(from), filePermissions);
  await makeDirectory(disk, to, directoryPermissions);
  for (const name of await disk.readdir(from)) await copy(disk, `${from}/${name}`, `${to}/${name}`);
}
