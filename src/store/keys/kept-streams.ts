/** Streams in quarantine are not converted to a new key, because each may be the last copy. A restore needs the key that they have. */
import { orphansFolder, storeNames } from '../format/meta-files.ts';
import { findKeyedFolders, labelOf, listFolder, readInFolder } from './keyed-folder.ts';
import { type ConversionParts, openWithAnyKey } from './keyring.ts';

/** The labels of the streams in the quarantine of a store that only the previous key opens. */
export async function keptWithPreviousKey(
  { disk, keys }: ConversionParts,
  storeDirectory: string,
): Promise<string[]> {
  const orphans = `${storeDirectory}.quarantine/${orphansFolder}`;
  const labels = new Set<string>();
  for (const time of await listFolder(disk, orphans)) {
    for (const folder of await findKeyedFolders(disk, `${orphans}/${time}`)) {
      const file = await readInFolder(disk, `${folder.directory}/${storeNames.key}`);
      const key = file && openWithAnyKey(keys, folder, file)?.sealing.key;
      if (folder.kind === 'stream' && key !== undefined && key !== keys.key)
        labels.add(labelOf(folder));
    }
  }
  return [...labels];
}
