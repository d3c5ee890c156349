/**
 * The meta.key of a Raft group seals only a definition that says nothing, and the blocks of its log have keys of their own.
 * So a group whose meta.key is damaged or missing gets a new one, and loses nothing.
 */
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import { replaceFile } from '../../platform/files/replace-file.ts';
import { filePermissions } from '../file/store-parts.ts';
import { keyContexts } from '../format/cipher.ts';
import { blockKeyFileName, blockNumber, storeNames } from '../format/meta-files.ts';
import { stagedKeyName } from './definition-key.ts';
import { type KeyedFolder, listFolder, readInFolder } from './keyed-folder.ts';
import { type ConversionParts, nextKey, openWithAnyKey } from './keyring.ts';

/**
 * For a locked group, in a store whose other folders the configured keys open. The group writes its definition again when it
 * is opened. False: the group needs a key that is not configured.
 */
export async function replaceLostKey(
  parts: ConversionParts,
  folder: KeyedFolder,
): Promise<boolean> {
  const { disk, keys, random } = parts;
  const { directory } = folder;
  const isHalfConverted = (await listFolder(disk, directory)).includes(stagedKeyName);
  if (isHalfConverted || (await hasLockedLog(parts, folder))) return false;
  for (const name of [storeNames.meta, storeNames.sum])
    await removeIfThere(disk, `${directory}/${name}`);
  await disk.syncDirectory(directory);
  const { file } = nextKey(undefined, keys, folder, random);
  await replaceFile(disk, `${directory}/${storeNames.key}`, file, filePermissions);
  return true;
}

/** Its blocks have key files, and none of them opens. */
async function hasLockedLog(
  { disk, keys }: ConversionParts,
  { account, directory, name }: KeyedFolder,
): Promise<boolean> {
  const messages = `${directory}/${storeNames.messages}`;
  let isLocked = false;
  for (const number of (await listFolder(disk, messages)).flatMap(
    (one) => blockNumber(one) ?? [],
  )) {
    const file = await readInFolder(disk, `${messages}/${blockKeyFileName(number)}`);
    if (file === undefined) continue;
    const scope = { account, context: keyContexts.block(name, number) };
    if (openWithAnyKey(keys, scope, file) !== undefined) return false;
    isLocked = true;
  }
  return isLocked;
}
