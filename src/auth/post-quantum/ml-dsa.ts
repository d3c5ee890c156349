/** ML-DSA (FIPS 204). `context` says what a signature is for, and is empty for JWTs. */
import { ml_dsa44, ml_dsa65, ml_dsa87 } from '@noble/post-quantum/ml-dsa.js';
import type { Random } from '../../platform/clock.ts';
import type { MlDsa } from '../algorithms.ts';

const schemes = { 'ML-DSA-44': ml_dsa44, 'ML-DSA-65': ml_dsa65, 'ML-DSA-87': ml_dsa87 };

export interface MlDsaPair {
  readonly bytes: Uint8Array;
  readonly sign: (data: Uint8Array, context?: string) => Buffer;
}

/** Each signature takes fresh bytes from `random`, as in nkeys, which makes fault and timing attacks harder. */
export function mlDsaPairOf(algorithm: MlDsa, seed: Uint8Array, random: Random): MlDsaPair {
  const scheme = schemes[algorithm];
  const { publicKey, secretKey } = scheme.keygen(seed);
  return {
    bytes: publicKey,
    sign: (data, context = '') =>
      Buffer.from(
        scheme.sign(data, secretKey, {
          context: Buffer.from(context),
          extraEntropy: random.bytes(32),
        }),
      ),
  };
}

export function verifyMlDsa(
  algorithm: MlDsa,
  key: Uint8Array,
  data: Uint8Array,
  signature: Uint8Array,
  context: string,
): boolean {
  const scheme = schemes[algorithm];
  if (signature.length !== scheme.lengths.signature) return false;
  try {
    return scheme.verify(signature, data, key, { context: Buffer.from(context) });
  } catch {
    // The signature has numbers that are out of range.
    return false;
  }
}
