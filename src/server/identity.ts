/**
 * The server's keys: a signing pair whose id is `server_id`, and an X25519 pair whose
 * public half is `xkey`, both as nkeys. Derived from 32 random bytes each, so that a simulation
 * repeats them.
 */

import type { KeyAlgorithm } from '../auth/algorithms.ts';
import { KeyPair, nkeyId } from '../auth/nkeys.ts';
import type { Random } from '../platform/clock.ts';

export interface ServerIdentity {
  /** `N…` */
  readonly serverId: string;
  /** `X…` */
  readonly xkey: string;
  /** Signs what this server claims. */
  readonly keyPair: KeyPair;
  /** The private half of `xkey`. */
  readonly xkeySeed: Uint8Array;
}

export function createIdentity(
  random: Random,
  algorithm: KeyAlgorithm = 'ed25519-nkey',
): ServerIdentity {
  const keyPair = KeyPair.fromSeedBytes('server', random.bytes(32), algorithm);
  const xkeySeed = random.bytes(32);
  const xkey = KeyPair.fromSeedBytes('curve', xkeySeed).publicKey;
  return { serverId: nkeyId(keyPair.publicKey), xkey, keyPair, xkeySeed };
}
