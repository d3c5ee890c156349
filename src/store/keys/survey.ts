/**
 * Finds out whether a folder is as the configured keys want it. Every start of an encrypted store does this, so it reads
 * little: lists of names, meta.key, meta.inf and the first bytes of the index. The key files of blocks are read only
 * while there is a `prev_key`.
 */
import { mapConcurrently } from '../../base/concurrently.ts';
import { HighwayKey } from '../../codec/highway-hash.ts';
import type { Disk } from '../../platform/disk.ts';
import { settleUpdate } from '../file/interrupted-update.ts';
import { keyContexts, type StoreKey } from '../format/cipher.ts';
import { openIndexDb } from '../format/index-db.ts';
import {
  blockFileName,
  blockKeyFileName,
  blockNumber,
  metaSum,
  storeNames,
} from '../format/meta-files.ts';
import { isSealedSchedulesDb } from '../format/schedules.ts';
import { stagedKeyName } from './definition-key.ts';
import {
  blockFoldersOf,
  foldersInside,
  type KeyedFolder,
  listFolder,
  readInFolder,
} from './keyed-folder.ts';
import {
  type ConversionParts,
  isSameSealing,
  type OpenedKey,
  openWithAnyKey,
  unlessMalformed,
} from './keyring.ts';
import { removeLeftovers } from './leftovers.ts';
import {
  blockContent,
  isPlainConsumerState,
  isPlainDefinition,
  isPlainIndex,
  readHead,
} from './plain-files.ts';

/**
 * - `empty`: no key, and nothing to encrypt
 * - `plain`: no key
 * - `current`: nothing is to be done
 * - `stale`: the configured keys open it, and something in it is plain, or has the previous key or the other cipher
 * - `locked`: it needs a key that is not configured
 */
export type FolderState = 'empty' | 'plain' | 'current' | 'stale' | 'locked';

const readTogether = 8;

export function needsConversion(state: FolderState): boolean {
  return state === 'plain' || state === 'stale';
}

/**
 * Changes nothing, but that an interrupted update is settled, and that a folder with the current key loses its leftovers. Rejects
 * with the error of the disk.
 */
export async function surveyFolder(
  parts: ConversionParts,
  folder: KeyedFolder,
): Promise<FolderState> {
  const { disk, keys } = parts;
  const names = await settleUpdate(disk, folder, await listFolder(disk, folder.directory));
  const keyNames = [storeNames.key, stagedKeyName].filter((name) => names.includes(name));
  if (keyNames.length === 0) return surveyKeyless(parts, folder, names);
  const opened: OpenedKey[] = [];
  for (const name of keyNames) {
    const one = openWithAnyKey(keys, folder, await disk.readFile(`${folder.directory}/${name}`));
    if (one === undefined) return 'locked';
    opened.push(one);
  }
  const [{ sealing, storeKey }] = opened as [OpenedKey];
  if (names.includes(stagedKeyName) || !isSameSealing(sealing, keys)) return 'stale';
  return (await hasStaleParts(parts, folder, names, storeKey)) ? 'stale' : 'current';
}

async function surveyKeyless(
  parts: ConversionParts,
  folder: KeyedFolder,
  names: readonly string[],
): Promise<FolderState> {
  const { disk } = parts;
  const { directory, name } = folder;
  const meta = await readInFolder(disk, `${directory}/${storeNames.meta}`);
  if (meta !== undefined) {
    if (isPlainDefinition(meta)) return 'plain';
    // Undamaged and no JSON: it is sealed, and its meta.key is lost.
    const sum = await readInFolder(disk, `${directory}/${storeNames.sum}`);
    return sum?.equals(metaSum(name, meta)) === true ? 'locked' : 'plain';
  }
  return (await hasPlainRemains(parts, folder, names)) ? 'plain' : 'empty';
}

/**
 * A creation or deletion that was interrupted leaves a folder without its definition and key, in an encrypted store too. Converting it
 * would need room, and a full disk is one way to interrupt them. So only what is really plain counts.
 */
async function hasPlainRemains(
  parts: ConversionParts,
  folder: KeyedFolder,
  names: readonly string[],
): Promise<boolean> {
  const { disk } = parts;
  const { directory, kind } = folder;
  if (kind === 'stream') return hasStaleParts(parts, folder, names, undefined);
  if (kind === 'consumer')
    return isPlainConsumerState(await readHead(disk, `${directory}/${storeNames.consumerState}`));
  // A log is opened without a definition too, and then needs a key.
  return (await listFolder(disk, `${directory}/${storeNames.messages}`)).length > 0;
}

async function hasStaleParts(
  parts: ConversionParts,
  folder: KeyedFolder,
  names: readonly string[],
  key: StoreKey | undefined,
): Promise<boolean> {
  const { disk } = parts;
  const meta = await readInFolder(disk, `${folder.directory}/${storeNames.meta}`);
  if (meta !== undefined && isPlainDefinition(meta)) return true;
  if (names.includes(storeNames.newMessages) || names.includes(storeNames.oldMessages)) return true;
  await removeLeftovers(disk, folder.directory, names);
  for (const directory of blockFoldersOf(folder, names)) {
    if (await hasStaleMessages(parts, folder, directory, key)) return true;
  }
  const inside = await foldersInside(disk, folder, names);
  return (await mapConcurrently(inside, readTogether, (one) => isStaleInside(parts, one))).includes(
    true,
  );
}

/** There may be very many consumers: of one whose key is current nothing else is read. */
async function isStaleInside(parts: ConversionParts, folder: KeyedFolder): Promise<boolean> {
  if (folder.kind === 'consumer') {
    const file = await readInFolder(parts.disk, `${folder.directory}/${storeNames.key}`);
    const opened = file && openWithAnyKey(parts.keys, folder, file);
    if (opened !== undefined) return !isSameSealing(opened.sealing, parts.keys);
  }
  return needsConversion(await surveyFolder(parts, folder));
}

async function hasStaleMessages(
  parts: ConversionParts,
  folder: KeyedFolder,
  directory: string,
  key: StoreKey | undefined,
): Promise<boolean> {
  const { disk } = parts;
  const listed = await listFolder(disk, directory);
  await removeLeftovers(disk, directory, listed);
  const names = new Set(listed);
  const [index, schedules] = [storeNames.index, storeNames.schedules];
  if (names.has(index) && (await hasPlainIndex(disk, `${directory}/${index}`, folder, key)))
    return true;
  if (
    names.has(schedules) &&
    !isSealedSchedulesDb(await readHead(disk, `${directory}/${schedules}`))
  )
    return true;
  const numbers = listed.flatMap((name) => blockNumber(name) ?? []);
  const stale = await mapConcurrently(numbers, readTogether, async (number) =>
    names.has(blockKeyFileName(number))
      ? hasStaleKey(parts, folder, directory, number)
      : (await blockContent(disk, `${directory}/${blockFileName(number)}`)) === 'plain',
  );
  return stale.includes(true);
}

async function hasPlainIndex(
  disk: Disk,
  path: string,
  { name }: KeyedFolder,
  key: StoreKey | undefined,
): Promise<boolean> {
  if (!isPlainIndex(await readHead(disk, path))) return false;
  const file = await disk.readFile(path);
  return unlessMalformed(() => key?.open(openIndexDb(HighwayKey.from(name), file))) === undefined;
}

async function hasStaleKey(
  { disk, keys }: ConversionParts,
  { account, name }: KeyedFolder,
  directory: string,
  number: number,
): Promise<boolean> {
  if (keys.previousKey === undefined) return false;
  const file = await disk.readFile(`${directory}/${blockKeyFileName(number)}`);
  const opened = openWithAnyKey(keys, { account, context: keyContexts.block(name, number) }, file);
  return opened !== undefined && !isSameSealing(opened.sealing, keys);
}
