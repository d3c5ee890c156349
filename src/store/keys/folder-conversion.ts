/**
 * The conversion of one stream, Raft group, consumer or batch. It begins by writing the folder's next key as
 * `meta.key.next`, and ends by renaming that to `meta.key`. In between:
 *
 * - Nobody opens the folder (definition-key.ts).
 * - Every file in it is plain, or has the configured key of one of the two key files. So a start that opens both can
 *   finish the work, and one that does not must leave the folder alone.
 */
import { readIfThere } from '../../platform/files/read-if-there.ts';
import { replaceFile } from '../../platform/files/replace-file.ts';
import { finishPurge } from '../file/interrupted-purge.ts';
import { filePermissions } from '../file/store-parts.ts';
import { StoreFormatError } from '../format/format-error.ts';
import { storeNames } from '../format/meta-files.ts';
import { convertBlocks } from './block-conversion.ts';
import { stagedKeyName } from './definition-key.ts';
import { eachConcurrently } from './each-concurrently.ts';
import { blockFoldersOf, foldersInside, type KeyedFolder, listFolder } from './keyed-folder.ts';
import {
  type ConversionParts,
  isSameSealing,
  nextKey,
  type OpenedKey,
  openWithAnyKey,
  type Sealing,
} from './keyring.ts';
import { removeLeftovers } from './leftovers.ts';
import {
  type ResealParts,
  resealConsumerState,
  resealDefinition,
  resealIndex,
  resealSchedules,
  resealUnfinished,
} from './sealed-files.ts';
import { surveyFolder } from './survey.ts';

const consumersTogether = 8;

/** Converts the rest. Rejects with the error of the disk; a later conversion goes on from there. */
export type FinishConversion = () => Promise<void>;

/** Rejects with the error of the disk, or with StoreFormatError when the folder needs a key that is not configured. */
export async function convertFolder(
  parts: ConversionParts,
  folder: KeyedFolder,
  target: Sealing = parts.keys,
): Promise<void> {
  const finish = await beginConversion(parts, folder, target);
  await finish();
}

/** From now on the folder opens only after a start that has both keys. Rejects as `convertFolder`. */
export async function beginConversion(
  parts: ConversionParts,
  folder: KeyedFolder,
  target: Sealing = parts.keys,
): Promise<FinishConversion> {
  const { disk, random } = parts;
  // After a kill, what is seen here need not be durable yet.
  await disk.syncDirectory(folder.directory);
  const old = await openKeyIn(parts, folder, storeNames.key);
  const staged = await openKeyIn(parts, folder, stagedKeyName);
  if (staged !== undefined) {
    const finishStaged = (): Promise<void> => finishConversion(parts, folder, old, staged);
    if (isSameSealing(staged.sealing, target)) return finishStaged;
    // The configuration has changed again. Two key files cannot speak for three keys.
    await finishStaged();
    return beginConversion(parts, folder, target);
  }
  const { key, file } = nextKey(old?.storeKey, target, folder, random);
  await replaceFile(disk, `${folder.directory}/${stagedKeyName}`, file, filePermissions);
  return () => finishConversion(parts, folder, old, { storeKey: key, sealing: target });
}

async function openKeyIn(
  { disk, keys }: ConversionParts,
  folder: KeyedFolder,
  name: string,
): Promise<OpenedKey | undefined> {
  const file = await readIfThere(disk, `${folder.directory}/${name}`);
  if (file === undefined) return undefined;
  const opened = openWithAnyKey(keys, folder, file);
  if (opened === undefined) throw new StoreFormatError(`wrong key, or ${name} is damaged`);
  return opened;
}

async function finishConversion(
  parts: ConversionParts,
  folder: KeyedFolder,
  old: OpenedKey | undefined,
  next: OpenedKey,
): Promise<void> {
  const { disk, random } = parts;
  const { directory } = folder;
  const target = next.sealing;
  const resealing: ResealParts = { disk, random, folder, old: old?.storeKey, next: next.storeKey };
  if (folder.kind !== 'consumer') await finishPurge(disk, directory);
  const names = await listFolder(disk, directory);
  await removeLeftovers(disk, directory, names);
  for (const blocks of blockFoldersOf(folder, names)) {
    await removeLeftovers(disk, blocks, await listFolder(disk, blocks));
    await convertBlocks({ ...parts, folder, directory: blocks, target, wasPlain: !old });
    await resealIndex(resealing, blocks);
    await resealSchedules(resealing, blocks);
  }
  await eachConcurrently(await foldersInside(disk, folder, names), consumersTogether, (inside) =>
    convertInside(parts, inside, target),
  );
  if (folder.kind === 'consumer') await resealConsumerState(resealing);
  if (folder.kind === 'stream') await resealUnfinished(resealing, parts.journal);
  await resealDefinition(resealing);
  await disk.rename(`${directory}/${stagedKeyName}`, `${directory}/${storeNames.key}`);
  await disk.syncDirectory(directory);
}

/** A consumer that no key opens is offline by itself, and does not hold up its stream. */
async function convertInside(
  parts: ConversionParts,
  folder: KeyedFolder,
  target: Sealing,
): Promise<void> {
  const state = await surveyFolder(parts, folder);
  if (state === 'locked' || state === 'empty') return;
  if (state !== 'current' || !isSameSealing(target, parts.keys)) {
    await convertFolder(parts, folder, target);
    return;
  }
  // A start that was killed may have left its last step unsynced.
  await parts.disk.syncDirectory(folder.directory);
}
