/**
 * Finds accounts that lie one level above or below their place, as after a wrong `store_dir` or a copy to the wrong directory.
 * They are not moved, because they may be the store of another server, and their newest changes may be in a journal beside them.
 */
import { basename, dirname } from 'node:path';
import type { Disk } from '../../platform/disk.ts';
import { storeNames } from '../../store/format/meta-files.ts';

const namedMax = 5;

/** Says where they are and what to do; undefined if there are none. `storeDir` is `<store_dir>/jetstream`. */
export async function describeMisplacedAccounts(
  disk: Disk,
  storeDir: string,
): Promise<string | undefined> {
  for (const directory of [dirname(storeDir), `${storeDir}/jetstream`]) {
    const accounts = await accountsIn(disk, directory);
    if (accounts.length === 0) continue;
    const names =
      accounts.slice(0, namedMax).join(', ') + (accounts.length > namedMax ? ', ...' : '');
    const remedy =
      basename(directory) === 'jetstream'
        ? `set store_dir to "${dirname(directory)}"`
        : `move all directories of that store, including .tnatsd if it has one, into an empty "${storeDir}" while the server is stopped`;
    return (
      `the directory "${directory}" has accounts with streams (${names}), but accounts are read only from "${storeDir}". ` +
      `To serve them, ${remedy}. If they are not needed, move them elsewhere`
    );
  }
  return undefined;
}

/** Other programs may have their files here too, so what cannot be read is passed over. */
async function accountsIn(disk: Disk, directory: string): Promise<string[]> {
  const list = (path: string): Promise<string[]> => disk.readdir(path).catch(() => []);
  const accounts: string[] = [];
  for (const name of await list(directory)) {
    const streams = `${directory}/${name}/${storeNames.streams}`;
    for (const stream of await list(streams)) {
      if (!(await list(`${streams}/${stream}`)).includes(storeNames.meta)) continue;
      accounts.push(name);
      break;
    }
  }
  return accounts.sort();
}
