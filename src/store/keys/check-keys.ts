import type { Disk } from '../../platform/disk.ts';
import { storeNames } from '../format/meta-files.ts';
import { stagedKeyName } from './definition-key.ts';
import { findKeyedFolders, readInFolder } from './keyed-folder.ts';
import { type ConfiguredKeys, openWithAnyKey } from './keyring.ts';

/** Whether a store has streams or Raft groups with keys, and none that these open. `directory`: `<store_dir>/jetstream`. */
export async function isStoreLocked(
  disk: Disk,
  directory: string,
  keys: ConfiguredKeys | undefined,
): Promise<boolean> {
  let isEncrypted = false;
  for (const folder of await findKeyedFolders(disk, directory)) {
    for (const name of [storeNames.key, stagedKeyName]) {
      const file = await readInFolder(disk, `${folder.directory}/${name}`);
      if (file === undefined) continue;
      if (keys !== undefined && openWithAnyKey(keys, folder, file) !== undefined) return false;
      isEncrypted = true;
    }
  }
  return isEncrypted;
}
