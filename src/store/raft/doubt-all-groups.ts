/** The journal has lost writes, and nobody can say whose. So every Raft member on this server may have forgotten a promise. */
import type { Disk } from '../../platform/disk.ts';
import { storeNames } from '../format/meta-files.ts';
import { markInDoubt } from './group-files.ts';

/** Before any group is opened. Resolves with how many there are, once their marks are durable. */
export async function doubtAllGroups(disk: Disk, storeDir: string): Promise<number> {
  let count = 0;
  for (const account of await foldersOf(disk, storeDir)) {
    for (const group of await foldersOf(disk, `${account}/${storeNames.groups}`)) {
      await markInDoubt(disk, group);
      count++;
    }
  }
  return count;
}

async function foldersOf(disk: Disk, directory: string): Promise<string[]> {
  const folders: string[] = [];
  if ((await disk.stat(directory))?.isDirectory !== true) return folders;
  for (const name of await disk.readdir(directory)) {
    const path = `${directory}/${name}`;
    if ((await disk.stat(path))?.isDirectory === true) folders.push(path);
  }
  return folders;
}
