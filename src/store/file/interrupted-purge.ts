import type { Disk } from '../../platform/disk.ts';
import { removeTree } from '../../platform/files/read-if-there.ts';
import { storeNames } from '../format/meta-files.ts';

/** A full purge of nats-server that was interrupted. `directory`: of the stream. */
export async function finishPurge(disk: Disk, directory: string): Promise<void> {
  const fresh = `${directory}/${storeNames.newMessages}`;
  const msgs = `${directory}/${storeNames.messages}`;
  const names = (await disk.stat(fresh)) === undefined ? undefined : await disk.readdir(fresh);
  if (names !== undefined) {
    if (names.some((name) => name.endsWith('.blk'))) {
      if ((await disk.stat(msgs)) !== undefined) await removeTree(disk, msgs);
      await disk.rename(fresh, msgs);
    } else {
      for (const name of names) {
        const block = /^(\d+)\.key$/.exec(name)?.[1];
        if (block !== undefined) await disk.unlink(`${msgs}/${block}.blk`).catch(() => {});
      }
      await removeTree(disk, fresh);
    }
    await disk.syncDirectory(directory);
  }
  const old = `${directory}/${storeNames.oldMessages}`;
  if ((await disk.stat(old)) !== undefined) await removeTree(disk, old);
}
