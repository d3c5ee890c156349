/**
 * meta.key, as those see it who open a stream, a consumer or a Raft group. They know the current key only, and convert
 * nothing: what convert-store.ts has not brought to that key is refused, so that nothing is added to it in plain text
 * and no block is taken for damaged because its key is not configured.
 */
import type { Random } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import { readIfThere } from '../../platform/files/read-if-there.ts';
import { replaceFile } from '../../platform/files/replace-file.ts';
import { filePermissions, type StoreEncryption } from '../file/store-parts.ts';
import { createKeyFile, keyEncryptingKey, openKeyFile, type StoreKey } from '../format/cipher.ts';
import { StoreFormatError } from '../format/format-error.ts';
import { stagedSuffix, storeNames } from '../format/meta-files.ts';

export interface KeyParts {
  readonly disk: Disk;
  readonly random: Random;
  readonly encryption: StoreEncryption | undefined;
}

/** While a folder has this file, it is being converted (folder-conversion.ts). */
export const stagedKeyName = storeNames.key + stagedSuffix;

/** A new key, whose file is durable. `context`: of `keyContexts`. Undefined: the store is not encrypted. */
export async function createDefinitionKey(
  parts: KeyParts,
  directory: string,
  context: string,
): Promise<StoreKey | undefined> {
  const { encryption, random, disk } = parts;
  if (encryption === undefined) return undefined;
  const kek = keyEncryptingKey(encryption.key, encryption.account, context);
  const { key, file } = createKeyFile(encryption.cipher, kek, random);
  await replaceFile(disk, `${directory}/${storeNames.key}`, file, filePermissions);
  return key;
}

/**
 * The key that is there. Undefined: the store is not encrypted, or the folder has no definition yet. Rejects with
 * StoreFormatError when the folder and the configuration do not agree.
 */
export async function openDefinitionKey(
  { encryption, disk }: KeyParts,
  directory: string,
  context: string,
): Promise<StoreKey | undefined> {
  const file = await readIfThere(disk, `${directory}/${storeNames.key}`);
  if (encryption === undefined) {
    if (file === undefined) return undefined;
    throw new StoreFormatError('encrypted, and no key is configured');
  }
  if (file === undefined) {
    if ((await disk.stat(`${directory}/${storeNames.meta}`)) === undefined) return undefined;
    throw new StoreFormatError(
      'not encrypted yet: it will be encrypted at the next start with the correct key',
    );
  }
  try {
    return openKeyFile(keyEncryptingKey(encryption.key, encryption.account, context), file);
  } catch {
    throw new StoreFormatError(`wrong key, or ${storeNames.key} is damaged`);
  }
}

/** Of a stream or a Raft group, which speaks for its consumers. Rejects with StoreFormatError. */
export async function refuseHalfConverted(disk: Disk, directory: string): Promise<void> {
  if ((await disk.stat(`${directory}/${stagedKeyName}`)) === undefined) return;
  throw new StoreFormatError(
    "a key change was not finished: start with the 'key' and 'prev_key' that were used for that change",
  );
}
