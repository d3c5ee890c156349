/** A second `jetstream` block, often in an included file, replaces the first one together with its `store_dir` and its key. */

import { resolve } from 'node:path';
import { storedStreams } from '../../jetstream/context/stored-streams.ts';
import type { Options } from '../../options/types.ts';
import type { Disk } from '../../platform/disk.ts';
import { visibleFoldersIn } from '../../platform/files/read-if-there.ts';
import { storeNames } from '../../store/format/meta-files.ts';
import { isStoreLocked } from '../../store/keys/check-keys.ts';
import { JetStreamStartError } from './jetstream-start-error.ts';

/**
 * Rejects with JetStreamStartError if the server would run without existing data because of that. A directory or key that is
 * configured in another place is taken as a choice. `directory` is that of the store in use.
 */
export async function refuseDroppedStore(
  disk: Disk,
  options: Options,
  directory: string,
): Promise<void> {
  for (const { storeDir, hasKey, place } of options.replacedStores ?? []) {
    const dropped = `${storeDir}/${storeNames.root}`;
    const isLeft =
      storeDir !== '' && options.storeDir === '' && resolve(dropped) !== resolve(directory);
    if (isLeft && (await holdsStore(disk, dropped)))
      throw refusal(place, `store_dir, although "${storeDir}" holds a store`);
    if (hasKey && options.jetstream.key === '' && (await isStoreLocked(disk, directory, undefined)))
      throw refusal(place, 'key, although the store is encrypted');
  }
}

function refusal(place: string, what: string): JetStreamStartError {
  return new JetStreamStartError(
    `"jetstream" (${place}) replaces an earlier block and drops its ${what}. ` +
      'Write both as one block, or list the files with streams in the option "declarations"',
  );
}

async function holdsStore(disk: Disk, directory: string): Promise<boolean> {
  for (const account of await visibleFoldersIn(disk, directory)) {
    if ((await disk.stat(`${directory}/${account}/${storeNames.groups}`)) !== undefined)
      return true;
  }
  return (await storedStreams(disk, directory)).length > 0;
}
