/** The configured keys, and the key files that they open and make. */
import type { Random } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import type { Committer } from '../committer.ts';
import type { StoreEncryption } from '../file/store-parts.ts';
import {
  createKeyFile,
  keyEncryptingKey,
  openKeyFile,
  type StoreKey,
  sealKeyFile,
} from '../format/cipher.ts';
import { StoreFormatError } from '../format/format-error.ts';

/** `key`, `cipher` and `prev_key` of the configuration. */
export type ConfiguredKeys = Omit<StoreEncryption, 'account'>;

/** A configured key and a cipher: what a key file is, or is to be, made with. */
export type Sealing = Pick<StoreEncryption, 'key' | 'cipher'>;

export type NoteKeeper = Pick<Committer, 'takeNotes' | 'enlist' | 'isResumed'>;

export interface ConversionParts {
  readonly disk: Disk;
  readonly random: Random;
  readonly keys: ConfiguredKeys;
  /** Has the notes that a crash has left, whose keys are paths below `directory`. */
  readonly journal?: { readonly committer: NoteKeeper; readonly directory: string };
}

/** What a key file is bound to. */
export interface KeyScope {
  /** Of a Raft group: its own name. */
  readonly account: string;
  /** Of `keyContexts`. */
  readonly context: string;
}

export interface OpenedKey {
  readonly storeKey: StoreKey;
  readonly sealing: Sealing;
}

export function isSameSealing(one: Sealing, other: Sealing): boolean {
  return one.key === other.key && one.cipher === other.cipher;
}

/** Undefined: neither key opens it. */
export function openWithAnyKey(
  keys: ConfiguredKeys,
  { account, context }: KeyScope,
  file: Buffer,
): OpenedKey | undefined {
  for (const key of [keys.key, keys.previousKey]) {
    if (key === undefined) continue;
    const storeKey = unlessMalformed(() =>
      openKeyFile(keyEncryptingKey(key, account, context), file),
    );
    if (storeKey !== undefined) return { storeKey, sealing: { key, cipher: storeKey.cipher } };
  }
  return undefined;
}

/** The key that follows `old`, and its file. It is `old` itself unless the cipher changes: data need not be written again. */
export function nextKey(
  old: StoreKey | undefined,
  target: Sealing,
  { account, context }: KeyScope,
  random: Random,
): { key: StoreKey; file: Buffer } {
  const kek = keyEncryptingKey(target.key, account, context);
  if (old?.cipher === target.cipher) return { key: old, file: sealKeyFile(old, kek) };
  return createKeyFile(target.cipher, kek, random);
}

/** Undefined in place of a StoreFormatError. */
export function unlessMalformed<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof StoreFormatError) return undefined;
    throw error;
  }
}
