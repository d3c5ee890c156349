/** How this server proves who it is to a hub: by a credentials file or an nkey, it signs the hub's nonce. */

import { keyAlgorithmOf } from '../../auth/algorithms.ts';
import { decodeSeed, KeyPair } from '../../auth/nkeys.ts';
import { nonceContext } from '../../auth/signatures.ts';
import type { LeafConnect } from './leaf-connect.ts';

/** Text between two lines of dashes, as `nsc` writes it: a JWT first, then a seed. */
const sections = /-{3,}[^\n]*-{3,}\r?\n([\w\-.=]+)\r?\n-{3,}[^\n]*-{3,}(?:\r?\n|$)/g;

export type Proof = Partial<Pick<LeafConnect, 'jwt' | 'nkey' | 'sig'>>;

/** Something to sign with. */
export interface Credentials {
  sign(nonce: string): Proof;
}

/** Throws an Error whose text can be shown. */
export function credentialsOfFile(text: string): Credentials {
  const [jwt, seed] = [...text.matchAll(sections)].map((match) => match[1]!);
  if (jwt === undefined || seed === undefined) throw new Error('Credentials file malformed');
  const pair = pairOf(seed);
  if (pair === undefined) throw new Error('Credentials file has malformed seed');
  return { sign: (nonce) => ({ jwt, sig: signature(pair, nonce) }) };
}

/** Throws an Error whose text can be shown. */
export function credentialsOfSeed(seed: string): Credentials {
  const pair = pairOf(seed);
  if (pair === undefined) throw new Error('Remote nkey has malformed seed');
  return { sign: (nonce) => ({ nkey: pair.publicKey, sig: signature(pair, nonce) }) };
}

function pairOf(seed: string): KeyPair | undefined {
  const decoded = decodeSeed(seed);
  return decoded && KeyPair.fromSeedBytes(decoded.kind, decoded.bytes, keyAlgorithmOf(seed));
}

function signature(pair: KeyPair, nonce: string): string {
  return pair.sign(Buffer.from(nonce, 'utf8'), nonceContext('leaf')).toString('base64url');
}
