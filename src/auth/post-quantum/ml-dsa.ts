/** ML-DSA (FIPS 204). `context` says what a signature is for, and is empty for JWTs. */
import { createPrivateKey, createPublicKey, sign, verify } from 'node:crypto';
import type { MlDsa } from '../algorithms.ts';

const keyTypeOf = (algorithm: MlDsa) => algorithm.toLowerCase() as Lowercase<MlDsa>;

export interface MlDsaPair {
  readonly bytes: Uint8Array;
  /** OpenSSL adds its own randomness to each signature, so it does not follow from a simulation's seed. */
  readonly sign: (data: Uint8Array, context?: string) => Buffer;
}

export function mlDsaPairOf(algorithm: MlDsa, seed: Uint8Array): MlDsaPair {
  const asymmetricKeyType = keyTypeOf(algorithm);
  const key = createPrivateKey({ key: Buffer.from(seed), format: 'raw-seed', asymmetricKeyType });
  return {
    bytes: createPublicKey(key).export({ format: 'raw-public' }),
    sign: (data, context = '') => sign(null, data, { key, context: Buffer.from(context) }),
  };
}

/** `bytes` must have the length of a public key of this algorithm. */
export function verifyMlDsa(
  algorithm: MlDsa,
  bytes: Uint8Array,
  data: Uint8Array,
  signature: Uint8Array,
  context: string,
): boolean {
  const asymmetricKeyType = keyTypeOf(algorithm);
  const key = createPublicKey({ key: Buffer.from(bytes), format: 'raw-public', asymmetricKeyType });
  return verify(null, data, { key, context: Buffer.from(context) }, signature);
}
