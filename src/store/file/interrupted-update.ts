/**
 * Finishes or takes back a definition that nats-server was writing when it ended. 2.15.4 writes in these steps:
 *
 * 1. `meta.key.new`, if the folder gets its first key or another cipher
 * 2. `meta.inf.new`
 * 3. `meta.sum`, which commits the change
 * 4. It renames the key, and then the definition.
 *
 * This runs before a definition is read, converted or written, so no staged file is left to outrank a later definition. It needs
 * no key, and a crash in it leaves one of the states above.
 */
import type { Disk } from '../../platform/disk.ts';
import { readIfThere, removeIfThere } from '../../platform/files/read-if-there.ts';
import { replaceFile } from '../../platform/files/replace-file.ts';
import { metaSum, newSuffix, storeNames } from '../format/meta-files.ts';
import type { KeyedFolder } from '../keys/keyed-folder.ts';
import { isPlainDefinition } from '../keys/plain-files.ts';
import { filePermissions } from './store-parts.ts';

type Folder = Pick<KeyedFolder, 'kind' | 'directory' | 'name'>;

const newMetaName = storeNames.meta + newSuffix;
const newKeyName = storeNames.key + newSuffix;

interface Found {
  readonly isConsumer: boolean;
  readonly current: Buffer | undefined;
  readonly staged: Buffer;
  readonly hasKey: boolean;
  readonly hasStagedKey: boolean;
  /** The checksum is that of `staged`. */
  readonly isCommitted: boolean;
}

/** `names`: what the folder has. Resolves with what it has afterwards, and rejects with the error of the disk. */
export async function settleUpdate(
  disk: Disk,
  folder: Folder,
  names: readonly string[],
): Promise<readonly string[]> {
  if (!names.includes(newMetaName) && !names.includes(newKeyName)) return names;
  const found = await readFound(disk, folder, names);
  if (found !== undefined && isStagedValid(found)) await finish(disk, folder, found);
  else await takeBack(disk, folder, found);
  return (await disk.readdir(folder.directory)).sort();
}

/** Undefined: no definition is staged. */
async function readFound(
  disk: Disk,
  { kind, directory, name }: Folder,
  names: readonly string[],
): Promise<Found | undefined> {
  const staged = await readIfThere(disk, `${directory}/${newMetaName}`);
  if (staged === undefined) return undefined;
  const sum = await readIfThere(disk, `${directory}/${storeNames.sum}`);
  return {
    isConsumer: kind === 'consumer',
    current: await readIfThere(disk, `${directory}/${storeNames.meta}`),
    staged,
    hasKey: names.includes(storeNames.key),
    hasStagedKey: names.includes(newKeyName),
    isCommitted: sum?.equals(metaSum(name, staged)) === true,
  };
}

function isStagedValid(found: Found): boolean {
  const { current, staged, hasKey, hasStagedKey, isCommitted } = found;
  if (current === undefined || current.length === 0) return isCommitted;
  // An older tnatsd may have encrypted the folder, and passed over the staged file.
  if (!hasStagedKey) return isCommitted && !(hasKey && isPlainDefinition(staged));
  // Only the key changes, and the consumer's state still has the former one.
  if (found.isConsumer) return false;
  // For another cipher, nats-server first removes the key that opens the current definition.
  return isCommitted || (!hasKey && !isPlainDefinition(current));
}

async function finish(disk: Disk, folder: Folder, found: Found): Promise<void> {
  const { directory } = folder;
  if (!found.isCommitted) await writeSum(disk, folder, found.staged);
  if (found.hasStagedKey) {
    await disk.rename(`${directory}/${newKeyName}`, `${directory}/${storeNames.key}`);
    await disk.syncDirectory(directory);
  }
  await disk.rename(`${directory}/${newMetaName}`, `${directory}/${storeNames.meta}`);
  await disk.syncDirectory(directory);
}

async function takeBack(disk: Disk, folder: Folder, found: Found | undefined): Promise<void> {
  if (found?.isCommitted && found.current) await writeSum(disk, folder, found.current);
  // The key goes last: a staged definition without one would pass for sealed with the current key.
  for (const name of [newMetaName, newKeyName]) {
    await removeIfThere(disk, `${folder.directory}/${name}`);
    await disk.syncDirectory(folder.directory);
  }
}

function writeSum(disk: Disk, { directory, name }: Folder, meta: Buffer): Promise<void> {
  return replaceFile(disk, `${directory}/${storeNames.sum}`, metaSum(name, meta), filePermissions);
}
