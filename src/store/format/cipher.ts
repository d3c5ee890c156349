/**
 * Encryption at rest. A key-encrypting key, made of the configured key and a context, opens a key
 * file; the seed inside seals the small files beside it, and with the key file's nonce encrypts a block.
 *
 * Which cipher a key file is for shows in its length. Sealed files have a fresh nonce in front each time.
 */
import { type CipherGCMTypes, createCipheriv, createDecipheriv, createHmac } from 'node:crypto';
import type { Random } from '../../platform/clock.ts';
import { BlockStream, insideXChaCha, type StoreCipherName } from './block-stream.ts';
import { StoreFormatError } from './format-error.ts';

export type { StoreCipherName } from './block-stream.ts';

const seedBytes = 32;
const tagBytes = 16;
const nonceBytes = { chacha: 24, aes: 16 } as const;

/** Whatever `cipher` says: nats-server opens the files of Raft groups with no other. */
export const raftGroupCipher: StoreCipherName = 'chacha';

/** What a key-encrypting key is bound to, after the account. */
export const keyContexts = {
  /** meta.inf and index.db. */
  stream: (stream: string) => stream,
  block: (stream: string, block: number) => `${stream}:${block}`,
  /** Its meta.inf and o.dat. */
  consumer: (stream: string, consumer: string) => `${stream}.${consumer}`,
} as const;

export function keyEncryptingKey(configuredKey: string, account: string, context: string): Buffer {
  return createHmac('sha256', configuredKey).update(account).update(context).digest();
}

/** What a key file holds. */
export class StoreKey {
  readonly cipher: StoreCipherName;
  readonly seed: Buffer;
  /** The key file's own nonce: that of the block. */
  readonly nonce: Buffer;

  constructor(cipher: StoreCipherName, seed: Buffer, nonce: Buffer) {
    this.cipher = cipher;
    this.seed = seed;
    this.nonce = nonce;
  }

  /** A small file, sealed with a fresh nonce. */
  seal(plain: Uint8Array, random: Random): Buffer {
    return sealWith(this.cipher, this.seed, random.bytes(nonceBytes[this.cipher]), [plain]);
  }

  /** The same for a large file in pieces: each is sealed when it is asked for. */
  sealEach(plain: Iterable<Uint8Array>, random: Random): Iterable<Buffer> {
    return sealedParts(this.cipher, this.seed, random.bytes(nonceBytes[this.cipher]), plain);
  }

  /** Throws StoreFormatError when the bytes were not sealed with this key, or changed. */
  open(sealed: Buffer): Buffer {
    return openWith(this.cipher, this.seed, sealed);
  }

  /** The cipher of the block this key file belongs to. */
  blockCipher(): BlockStream {
    return new BlockStream(this.cipher, this.seed, this.nonce);
  }
}

/** A new key and the key file for it. */
export function createKeyFile(
  cipher: StoreCipherName,
  kek: Buffer,
  random: Random,
): { key: StoreKey; file: Buffer } {
  const seed = random.bytes(seedBytes);
  const nonce = random.bytes(nonceBytes[cipher]);
  return { key: new StoreKey(cipher, seed, nonce), file: sealWith(cipher, kek, nonce, [seed]) };
}

/** The key file of a key that there is, for another key-encrypting key: with its nonce, which is the block's too. */
export function sealKeyFile({ cipher, seed, nonce }: StoreKey, kek: Buffer): Buffer {
  return sealWith(cipher, kek, nonce, [seed]);
}

/** Throws StoreFormatError when the file is damaged or another key-encrypting key made it. */
export function openKeyFile(kek: Buffer, file: Buffer): StoreKey {
  const cipher = cipherOfKeyFile(file);
  if (cipher === undefined) throw new StoreFormatError('key file: wrong length');
  const seed = openWith(cipher, kek, file);
  return new StoreKey(cipher, seed, Buffer.from(file.subarray(0, nonceBytes[cipher])));
}

/** Undefined: it is no key file. */
export function cipherOfKeyFile(file: Uint8Array): StoreCipherName | undefined {
  const nonce = file.length - seedBytes - tagBytes;
  if (nonce === nonceBytes.aes) return 'aes';
  return nonce === nonceBytes.chacha ? 'chacha' : undefined;
}

// ---- sealing: nonce, encrypted, tag ----

function sealWith(
  cipher: StoreCipherName,
  key: Buffer,
  nonce: Buffer,
  plain: readonly Uint8Array[],
): Buffer {
  return Buffer.concat([...sealedParts(cipher, key, nonce, plain)]);
}

function* sealedParts(
  cipher: StoreCipherName,
  key: Buffer,
  nonce: Buffer,
  plain: Iterable<Uint8Array>,
): Generator<Buffer> {
  const sealer = createSealer(cipher, key, nonce);
  yield nonce;
  for (const part of plain) yield sealer.update(part);
  yield Buffer.concat([sealer.final(), sealer.getAuthTag()]);
}

function createSealer(cipher: StoreCipherName, key: Buffer, nonce: Buffer) {
  if (cipher === 'aes') return createCipheriv(aes, key, nonce);
  const inside = insideXChaCha(key, nonce);
  return createCipheriv('chacha20-poly1305', inside.key, inside.nonce, poly);
}

const aes: CipherGCMTypes = 'aes-256-gcm';
const poly = { authTagLength: tagBytes };

function openWith(cipher: StoreCipherName, key: Buffer, sealed: Buffer): Buffer {
  const from = nonceBytes[cipher];
  const end = sealed.length - tagBytes;
  if (end < from) throw new StoreFormatError('sealed file: too short');
  const opener = createOpener(cipher, key, sealed.subarray(0, from));
  opener.setAuthTag(sealed.subarray(end));
  try {
    return Buffer.concat([opener.update(sealed.subarray(from, end)), opener.final()]);
  } catch {
    throw new StoreFormatError('sealed file: wrong key or damaged');
  }
}

function createOpener(cipher: StoreCipherName, key: Buffer, nonce: Buffer) {
  if (cipher === 'aes') return createDecipheriv(aes, key, nonce, poly);
  const inside = insideXChaCha(key, nonce);
  return createDecipheriv('chacha20-poly1305', inside.key, inside.nonce, poly);
}
