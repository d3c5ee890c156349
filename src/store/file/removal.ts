/** How the directory of a stream goes: at once for everybody who looks, and its files a moment later. */
import { basename, dirname } from 'node:path';
import type { Disk } from '../../platform/disk.ts';
import { removeTree } from '../../platform/files/read-if-there.ts';
import { storeNames } from '../format/meta-files.ts';
import { type FileStoreParts, filePermissions } from './store-parts.ts';

/** Resolves with where the files are now, for `removeTree`; undefined when they are gone as well. */
export async function leaveDirectory(
  parts: Pick<FileStoreParts, 'committer' | 'disk' | 'directory' | 'path'>,
): Promise<string | undefined> {
  const { committer, disk, directory, path } = parts;
  let left: string | undefined = leavingName(directory);
  await committer.remove([path], async () => {
    left = await moveAway(disk, directory, leavingName(directory));
    // Gone it is; that a power cut does not bring it back may take a moment longer.
    await disk.syncDirectory(dirname(directory)).catch(() => committer.syncLater?.(dirname(path)));
  });
  return left;
}

/** The name that streams have while they are being removed: a start removes the rest. */
function leavingName(directory: string): string {
  const name = basename(directory);
  // With the dot it may not be longer than a name of a file can be: 255 bytes.
  const fits = Buffer.byteLength(name) < 255;
  return `${dirname(directory)}/.${fits ? name : name.slice(0, -1)}`;
}

async function moveAway(disk: Disk, directory: string, to: string): Promise<string | undefined> {
  try {
    await disk.rename(directory, to);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EXDEV') return removeInPlace(disk, directory);
    // An earlier one left something there.
    if ((await disk.stat(to)) === undefined) throw error;
    await removeTree(disk, to);
    await disk.rename(directory, to);
  }
  return to;
}

/**
 * On overlayfs a directory that comes with the image of a container cannot be renamed. A start removes what has the mark of
 * a restore that did not come to its end.
 */
async function removeInPlace(disk: Disk, directory: string): Promise<undefined> {
  await disk.writeFile(`${directory}/${storeNames.unfinished}`, '', filePermissions);
  await disk.syncDirectory(directory);
  await removeTree(disk, directory);
}
