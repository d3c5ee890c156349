/** X-Wing (draft-connolly-cfrg-xwing-kem): a secret from both ML-KEM-768 and X25519. Keys and ciphertexts have the ML-KEM part first. */
import {
  createPrivateKey,
  createPublicKey,
  decapsulate,
  diffieHellman,
  encapsulate,
  hash,
} from 'node:crypto';
import { privateKeyOf, publicBytesOf, publicKeyOf } from '../raw-keys.ts';

const asymmetricKeyType = 'ml-kem-768';
const curveBytes = 32;
const label = Buffer.from('\\.//^\\');

export interface XWingPair {
  readonly bytes: Buffer;
  /** Throws for a ciphertext that cannot be one. */
  decapsulate(ciphertext: Uint8Array): Buffer;
}

const combine = (...parts: Uint8Array[]): Buffer =>
  hash('sha3-256', Buffer.concat([...parts, label]), 'buffer');

export function xWingPairOf(seed: Uint8Array): XWingPair {
  const seeds = hash('shake256', seed, { outputLength: 96, outputEncoding: 'buffer' });
  const kemKey = createPrivateKey({
    key: seeds.subarray(0, 64),
    format: 'raw-seed',
    asymmetricKeyType,
  });
  const privateKey = privateKeyOf('X25519', seeds.subarray(64));
  const own = publicBytesOf(privateKey);
  return {
    bytes: Buffer.concat([createPublicKey(kemKey).export({ format: 'raw-public' }), own]),
    decapsulate(ciphertext) {
      const other = ciphertext.subarray(-curveBytes);
      const curveSecret = diffieHellman({ privateKey, publicKey: publicKeyOf('X25519', other) });
      const kemSecret = decapsulate(kemKey, ciphertext.subarray(0, -curveBytes));
      return combine(kemSecret, curveSecret, other, own);
    },
  };
}

/** `random` has 32 bytes. Throws for a key whose numbers are out of range. */
export function encapsulateXWing(
  bytes: Uint8Array,
  random: Uint8Array,
): { secret: Buffer; ciphertext: Buffer } {
  const key = Buffer.from(bytes.subarray(0, -curveBytes));
  const kem = encapsulate(createPublicKey({ key, format: 'raw-public', asymmetricKeyType }));
  const privateKey = privateKeyOf('X25519', random);
  const [own, other] = [publicBytesOf(privateKey), bytes.subarray(-curveBytes)];
  const curveSecret = diffieHellman({ privateKey, publicKey: publicKeyOf('X25519', other) });
  return {
    secret: combine(kem.sharedKey, curveSecret, own, other),
    ciphertext: Buffer.concat([kem.ciphertext, own]),
  };
}
