/** Reads the three files in which versions up to 0.8.0 keep what replica-file.ts has. */

import { readIfThere, removeIfThere } from '../../platform/files/read-if-there.ts';
import type { FileStoreParts } from '../../store/file/store-parts.ts';
import { SmallFile } from '../../store/small-file.ts';
import type { Fault } from '../context/replica-state.ts';

type Folder = Pick<FileStoreParts, 'disk' | 'directory' | 'path' | 'committer'>;

/** It has the name of the Raft group, and then the name of each block, one to a line. */
const unreadableFile = new SmallFile<string[] | undefined>({
  name: 'unreadable.tnatsd',
  ifMissing: [],
  // It may have named any block.
  ifDamaged: undefined,
  decode: (_json, text) => (/^.+(\n\d+\.blk)*$/.test(text) ? text.split('\n').slice(1) : undefined),
});

const names = ['outvoted.tnatsd', 'damaged.tnatsd', unreadableFile.name];
/** The text of `damaged.tnatsd` if no damage was found. */
const lackingText = 'to fetch messages that another replica has\n';

/** Resolves with undefined if there is none of these files. Rejects with the error of the disk. */
export async function readFormerMarks({
  disk,
  directory,
}: Folder): Promise<{ fault: Fault | undefined; unreadable: string[] } | undefined> {
  const files = await Promise.all(names.map((name) => readIfThere(disk, `${directory}/${name}`)));
  if (files.every((file) => file === undefined)) return undefined;
  const [outvoted, damaged, waiting] = files;
  const blocks = unreadableFile.decode(waiting);
  const unreadable = blocks ?? [];
  if (outvoted !== undefined) return { fault: 'outvoted', unreadable };
  if (damaged !== undefined)
    return { fault: damaged.toString() === lackingText ? 'lacking' : 'damaged', unreadable };
  return { fault: blocks === undefined ? 'lacking' : undefined, unreadable };
}

export function removeFormerMarks({ disk, directory, path, committer }: Folder): Promise<void> {
  return committer.remove(
    names.map((name) => `${path}/${name}`),
    async () => {
      for (const name of names) await removeIfThere(disk, `${directory}/${name}`);
    },
  );
}
