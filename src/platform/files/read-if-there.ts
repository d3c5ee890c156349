import { mapConcurrently } from '../../base/concurrently.ts';
import type { Disk } from '../disk.ts';

/** Undefined: there is no such file. */
export async function readIfThere(disk: Disk, path: string): Promise<Buffer | undefined> {
  try {
    return await disk.readFile(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

export async function removeIfThere(disk: Disk, path: string): Promise<void> {
  try {
    await disk.unlink(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}

/** Names in a directory, in order; none when it is not there. */
export async function namesIn(disk: Disk, path: string): Promise<string[]> {
  if ((await disk.stat(path))?.isDirectory !== true) return [];
  return (await disk.readdir(path)).sort();
}

/** This matches the number of threads for file operations. */
const removedTogether = 4;

/** Removes a directory with everything in it; its entry in the one above is not synced. */
export async function removeTree(disk: Disk, path: string): Promise<void> {
  const names = (await disk.readdir(path)).reverse();
  await mapConcurrently(names, removedTogether, (name) => removeAny(disk, `${path}/${name}`));
  await disk.rmdir(path, true);
}

/** The same for a directory that is probably empty. */
export async function removeMostlyEmpty(disk: Disk, path: string): Promise<void> {
  await disk.rmdir(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOTEMPTY' && error.code !== 'EEXIST') throw error;
    return removeTree(disk, path);
  });
}

async function removeAny(disk: Disk, path: string): Promise<void> {
  try {
    await disk.unlink(path);
  } catch (error) {
    // Systems return different errors for a directory.
    if ((await disk.stat(path))?.isDirectory !== true) throw error;
    await removeTree(disk, path);
  }
}

/** The names of the directories in a directory, in order; none when it is not there. */
export async function foldersIn(disk: Disk, path: string): Promise<string[]> {
  const folders: string[] = [];
  for (const name of await namesIn(disk, path)) {
    if ((await disk.stat(`${path}/${name}`))?.isDirectory === true) folders.push(name);
  }
  return folders;
}

/** Without those whose names begin with a dot. In a store, these are being removed or are no account, stream or Raft group. */
export async function visibleFoldersIn(disk: Disk, path: string): Promise<string[]> {
  return (await foldersIn(disk, path)).filter((name) => !name.startsWith('.'));
}
