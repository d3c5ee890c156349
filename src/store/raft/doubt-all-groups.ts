/**
 * When the journal has lost writes, it is unknown whose they were. So every Raft member on this server may have forgotten a
 * promise.
 */

import type { Disk } from '../../platform/disk.ts';
import { visibleFoldersIn } from '../../platform/files/read-if-there.ts';
import { allFiles } from '../commit/each-file.ts';
import { storeNames } from '../format/meta-files.ts';
import { lostEra } from './early-format.ts';
import { marksFile } from './group-files.ts';

/** Before any group is opened. Resolves with how many there are, once their marks are durable. */
export async function doubtAllGroups(disk: Disk, storeDir: string): Promise<number> {
  let count = 0;
  for (const account of await visibleFoldersIn(disk, storeDir)) {
    const groups = `${storeDir}/${account}/${storeNames.groups}`;
    await allFiles(await visibleFoldersIn(disk, groups), async (group) => {
      const { isJoining, early } = await marksFile.read(disk, `${groups}/${group}`);
      const marks = { isJoining, isInDoubt: true, early: early && lostEra };
      await marksFile.replace(disk, `${groups}/${group}`, marks);
      count++;
    });
  }
  return count;
}
