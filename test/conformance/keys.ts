/**
 * Keys of the sessions. Each belongs to a name that begins with its kind, such as `user-alice`: its
 * seed is the hash of the name, so that every run and every machine has the same. They protect nothing.
 */
import { createHash } from 'node:crypto';
import { fromSeed, type KeyPair, Prefix } from '@nats-io/nkeys';
import { encodeChecked } from '../../src/auth/key-text.ts';
import { type NkeyKind, KeyPair as OwnKeyPair } from '../../src/auth/nkeys.ts';

const prefixes: Record<string, Prefix> = {
  user: Prefix.User,
  account: Prefix.Account,
  operator: Prefix.Operator,
  server: Prefix.Server,
};

const pairs = new Map<string, KeyPair>();

export const seedOf = (name: string): Buffer =>
  createHash('sha256').update(`conformance ${name}`).digest();

function kindOf(name: string): NkeyKind {
  const [kind = ''] = name.split('-');
  if (prefixes[kind] === undefined) throw new Error(`the key ${name} does not begin with its kind`);
  return kind as NkeyKind;
}

export function keyPairOf(name: string): KeyPair {
  const known = pairs.get(name);
  if (known) return known;
  const prefix = prefixes[kindOf(name)]!;
  const head = Buffer.of(Prefix.Seed | (prefix >> 5), prefix << 3);
  const pair = fromSeed(Buffer.from(encodeChecked(head, seedOf(name))));
  pairs.set(name, quick(pair));
  return pair;
}

/** The library derives keys anew each time, for milliseconds. */
function quick(pair: KeyPair): KeyPair {
  const [publicKey, privateKey] = [pair.getPublicKey(), pair.getPrivateKey()];
  return Object.assign(pair, { getPublicKey: () => publicKey, getPrivateKey: () => privateKey });
}

/**
 * Uses tnatsd's own code, which is faster. With the library, the keys of one configuration block the process for so long that other sessions miss
 * the server's authentication timeout.
 */
export function publicKeyOf(name: string): string {
  return OwnKeyPair.fromSeedBytes(kindOf(name), seedOf(name)).publicKey;
}

export function signWith(name: string, text: string): Buffer {
  return Buffer.from(keyPairOf(name).sign(Buffer.from(text, 'latin1')));
}
