/**
 * Keys of the sessions. Each belongs to a name that begins with its kind, such as `user-alice`: its
 * seed is the hash of the name, so that every run and every machine has the same. They protect nothing.
 */
import { createHash, createPrivateKey, createPublicKey } from 'node:crypto';
import { fromSeed, type KeyPair, Prefix } from '@nats-io/nkeys';
import { Codec } from '@nats-io/nkeys/lib/codec.js';

const prefixes: Record<string, Prefix> = {
  user: Prefix.User,
  account: Prefix.Account,
  operator: Prefix.Operator,
  server: Prefix.Server,
};

const pairs = new Map<string, KeyPair>();

export const seedOf = (name: string): Buffer =>
  createHash('sha256').update(`conformance ${name}`).digest();

function prefixOf(name: string): Prefix {
  const prefix = prefixes[name.split('-')[0] ?? ''];
  if (prefix === undefined) throw new Error(`the key ${name} does not begin with its kind`);
  return prefix;
}

export function keyPairOf(name: string): KeyPair {
  const known = pairs.get(name);
  if (known) return known;
  const pair = fromSeed(Codec.encodeSeed(prefixOf(name), seedOf(name)));
  pairs.set(name, quick(pair));
  return pair;
}

/** The library derives keys anew each time, for milliseconds. */
function quick(pair: KeyPair): KeyPair {
  const [publicKey, privateKey] = [pair.getPublicKey(), pair.getPrivateKey()];
  return Object.assign(pair, { getPublicKey: () => publicKey, getPrivateKey: () => privateKey });
}

/** What precedes the seed of an Ed25519 key in PKCS #8 (RFC 8410). */
const pkcs8Head = Buffer.from('302e020100300506032b657004220420', 'hex');

/**
 * Uses Node's crypto. With the library, the keys of one configuration block the process for so long that other sessions miss
 * the server's authentication timeout.
 */
export function publicKeyOf(name: string): string {
  const key = Buffer.concat([pkcs8Head, seedOf(name)]);
  const secret = createPrivateKey({ key, format: 'der', type: 'pkcs8' });
  const raw = createPublicKey(secret).export({ format: 'der', type: 'spki' }).subarray(-32);
  return Buffer.from(Codec.encode(prefixOf(name), raw)).toString();
}

export function signWith(name: string, text: string): Buffer {
  return Buffer.from(keyPairOf(name).sign(Buffer.from(text, 'latin1')));
}
