/** Removes unneeded files that may contain plain text from an encrypted store. */

import { dirname } from 'node:path';
import type { Disk } from '../../platform/disk.ts';
import { removeIfThere, removeTree } from '../../platform/files/read-if-there.ts';
import { atOnce } from '../../platform/work-turns.ts';
import { encodeMsgIds, msgIdsName } from '../format/msg-ids-db.ts';

/** Unfinished replacements and compactions, and plain indexes of blocks: ours, and those of nats-server before 2.10. */
const leftoverName = /\.tmp$|^\d+\.(new|idx|fss|(former\.)?index\.tnatsd)$/;

/** `names`: what the directory has. */
export async function removeLeftovers(
  disk: Disk,
  directory: string,
  names: readonly string[],
): Promise<void> {
  const leftovers = names.filter((name) => leftoverName.test(name));
  if (names.includes(msgIdsName) && (await hasIds(disk, directory))) leftovers.push(msgIdsName);
  for (const name of leftovers) await removeIfThere(disk, `${directory}/${name}`);
  if (leftovers.length > 0) await disk.syncDirectory(directory);
}

/** A stream or Raft group that was being deleted. An account without JetStream would keep it for ever. */
export async function removeDeleted(disk: Disk, directory: string): Promise<void> {
  if ((await disk.stat(directory))?.isDirectory !== true) return;
  await removeTree(disk, directory);
  await disk.syncDirectory(dirname(directory));
}

/** Without the file, the ids are read from the messages. A file without ids saves a start that work. */
async function hasIds(disk: Disk, directory: string): Promise<boolean> {
  const size = (await disk.stat(`${directory}/${msgIdsName}`))?.size ?? 0;
  return size > atOnce(encodeMsgIds(0, [])).length;
}
