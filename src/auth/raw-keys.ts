/** Node's key objects for the bare bytes that nkeys contain. */
import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import { isRealNode } from '../platform/node/is-node.ts';

type Curve = 'Ed25519' | 'X25519';

/** DER in front of the 32 bytes of a private key. */
const pkcs8 = {
  Ed25519: '302e020100300506032b657004220420',
  X25519: '302e020100300506032b656e04220420',
};

export function privateKeyOf(curve: Curve, seed: Uint8Array): KeyObject {
  // Deno, and Bun before 1.5, have no raw formats. On Node, reading DER would slow down every start.
  if (!isRealNode) {
    const key = Buffer.concat([Buffer.from(pkcs8[curve], 'hex'), seed]);
    return createPrivateKey({ key, format: 'der', type: 'pkcs8' });
  }
  const asymmetricKeyType = curve === 'Ed25519' ? 'ed25519' : 'x25519';
  return createPrivateKey({ key: Buffer.from(seed), format: 'raw-private', asymmetricKeyType });
}

export function publicKeyOf(curve: Curve, bytes: Uint8Array): KeyObject {
  const x = Buffer.from(bytes).toString('base64url');
  return createPublicKey({ key: { kty: 'OKP', crv: curve, x }, format: 'jwk' });
}

/** The public half of a private key of either curve. */
export const publicBytesOf = (key: KeyObject): Buffer =>
  Buffer.from(createPublicKey(key).export({ format: 'jwk' }).x!, 'base64url');
