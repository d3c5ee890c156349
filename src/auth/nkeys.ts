/**
 * Nkeys: Ed25519 (and, for encryption, X25519) keys as text. Public keys are base32 of a prefix byte
 * that tells their kind, 32 bytes of key and a CRC-16; 56 characters, no more and no fewer. Whatever
 * else is given as a key, a signature or a seed is refused with `false` or `undefined`, never with
 * an exception: these texts come from peers.
 *
 * Post-quantum keys have another form (post-quantum/key-format.ts), and an id that differs from the key.
 *
 * Nothing random here: a pair is made of seed bytes that the caller has.
 */

import { sign, verify } from 'node:crypto';
import { isPostQuantumAlgorithm, type KeyAlgorithm } from './algorithms.ts';
import { decodeBase32, decodeChecked, encodeBase32, encodeChecked } from './key-text.ts';
import { decodePostQuantum, digestOf, encodePostQuantum } from './post-quantum/key-format.ts';
import { mlDsaPairOf, verifyMlDsa } from './post-quantum/ml-dsa.ts';
import { privateKeyOf, publicBytesOf, publicKeyOf } from './raw-keys.ts';

const prefixes = { account: 0, cluster: 16, operator: 112, server: 104, user: 160, curve: 184 };

export type NkeyKind = keyof typeof prefixes;

const kindOf = new Map(
  Object.entries(prefixes).map(([kind, prefix]) => [prefix, kind as NkeyKind]),
);
/** First five bits of every seed. */
const seedPrefix = 144;
const keyBytes = 32;
const publicChars = 56;
const seedChars = 58;
const signatureBytes = 64;

/** Whatever looks like a seed, letter case and blanks aside. */
const seedPattern = /^\s*S(?:[A-Z]PQ)?[A-Z2-7]{57}\s*$/i;

/** A key that somebody sent or configured, as it may be shown: some give their seed instead. */
export function shownNkey(text: string): string {
  return seedPattern.test(text) ? '[REDACTED]' : text;
}

const kindOfLetter = (letter: string): NkeyKind => kindOf.get(decodeBase32(`${letter}A`)![0]!)!;

/** The kind of a public nkey, or of an id; undefined for anything else. */
export function nkeyKind(text: string, form: 'key' | 'id' = 'key'): NkeyKind | undefined {
  const long = decodePostQuantum(form, text);
  if (long !== undefined) return kindOfLetter(long.letter);
  const bytes = text.length === publicChars ? decodeChecked(text) : undefined;
  return bytes && kindOf.get(bytes[0]!);
}

/** True for the id of a key of one of the kinds, or of any kind if none is given. */
export function isNkeyId(text: string, ...kinds: NkeyKind[]): boolean {
  const kind = nkeyKind(text, 'id');
  return kind !== undefined && (kinds.length === 0 || kinds.includes(kind));
}

/** The id of a public key. Any other text is returned as it is. */
export function nkeyId(text: string): string {
  const key = decodePostQuantum('key', text);
  return key === undefined ? text : encodePostQuantum('id', { ...key, bytes: digestOf(key) });
}

/** True for a public nkey of one of the kinds. */
export function isPublicNkey(text: string, ...kinds: NkeyKind[]): boolean {
  const kind = nkeyKind(text);
  return kind !== undefined && kinds.includes(kind);
}

/** True for a public nkey of any kind. */
export function isAnyPublicNkey(text: string): boolean {
  return nkeyKind(text) !== undefined;
}

/** The 32 bytes of a classical public nkey of any kind; undefined for anything else. */
export function publicKeyBytes(text: string): Uint8Array | undefined {
  if (text.length !== publicChars || nkeyKind(text) === undefined) return undefined;
  return decodeChecked(text)!.subarray(1);
}

/** True for the seed of a user nkey (`SU…`). */
export function isUserSeed(text: string): boolean {
  return decodeSeed(text)?.kind === 'user';
}

/** Kind and 32 bytes of a seed; undefined for anything else. */
export function decodeSeed(text: string): { kind: NkeyKind; bytes: Uint8Array } | undefined {
  const long = decodePostQuantum('seed', text);
  if (long !== undefined) return { kind: kindOfLetter(long.letter), bytes: long.bytes };
  const bytes = text.length === seedChars ? decodeChecked(text) : undefined;
  if (bytes === undefined) return undefined;
  const [first = 0, second = 0] = bytes;
  const kind = kindOf.get(((first & 0x07) << 5) | ((second & 0xf8) >> 3));
  if ((first & 0xf8) !== seedPrefix || kind === undefined) return undefined;
  return { kind, bytes: bytes.subarray(2) };
}

/** `key` has 32 bytes. */
export function encodePublicKey(kind: NkeyKind, key: Uint8Array): string {
  if (key.length !== keyBytes) throw new RangeError('a key has 32 bytes');
  return encodeChecked(Buffer.of(prefixes[kind]), key);
}

/** Did the owner of `publicKey`, of any kind but a curve key, sign `data`? */
export function verifySignature(
  publicKey: string,
  data: Uint8Array,
  signature: Uint8Array,
  context = '',
): boolean {
  const long = decodePostQuantum('key', publicKey);
  if (long !== undefined && long.algorithm !== 'X-Wing')
    return verifyMlDsa(long.algorithm, long.bytes, data, signature, context);
  const key = publicKeyBytes(publicKey);
  if (key === undefined || isPublicNkey(publicKey, 'curve')) return false;
  if (signature.length !== signatureBytes) return false;
  try {
    return verify(null, data, publicKeyOf('Ed25519', key), signature);
  } catch {
    // Bytes that are no point of the curve.
    return false;
  }
}

/** A signing pair; a pair of curve keys has only its public half here, and cannot sign. */
export class KeyPair {
  readonly publicKey: string;
  /** Only a post-quantum signature depends on `context`. */
  readonly sign: (data: Uint8Array, context?: string) => Buffer;

  private constructor(publicKey: string, signer: KeyPair['sign']) {
    this.publicKey = publicKey;
    this.sign = signer;
  }

  static fromSeedBytes(
    kind: NkeyKind,
    seed: Uint8Array,
    algorithm: KeyAlgorithm = 'ed25519-nkey',
  ): KeyPair {
    if (seed.length !== keyBytes) throw new RangeError('a seed has 32 bytes');
    if (isPostQuantumAlgorithm(algorithm)) {
      const pair = mlDsaPairOf(algorithm, seed);
      const letter = encodeBase32(Buffer.of(prefixes[kind])).charAt(0);
      return new KeyPair(
        encodePostQuantum('key', { letter, algorithm, bytes: pair.bytes }),
        pair.sign,
      );
    }
    const key = privateKeyOf(kind === 'curve' ? 'X25519' : 'Ed25519', seed);
    return new KeyPair(encodePublicKey(kind, publicBytesOf(key)), (data) => sign(null, data, key));
  }
}
