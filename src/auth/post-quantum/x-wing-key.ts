/**
 * Post-quantum xkeys. A box is `xkv2`, the X-Wing encapsulation, and then by HPKE an ML-DSA-44 signature of the sender with the data.
 * A public key is that of X-Wing followed by that of ML-DSA-44.
 */
import { createCipheriv, createDecipheriv, createHash } from 'node:crypto';
import type { Random } from '../../platform/clock.ts';
import { type HpkeContext, hpkeContextOf } from './hpke.ts';
import {
  decodePostQuantum,
  digestOf,
  encodePostQuantum,
  type PostQuantumKey,
} from './key-format.ts';
import { type MlDsaPair, mlDsaPairOf, verifyMlDsa } from './ml-dsa.ts';
import { encapsulateXWing, type XWingPair, xWingPairOf } from './x-wing.ts';

const version = Buffer.from('xkv2');
const sizes = { kemKey: 1216, head: version.length + 1120, signature: 2420, tag: 16 };
const senderContext = 'NATS nkeys xkv2 sender';

export class XWingKey {
  readonly publicKey: string;
  readonly randomBytes = 32;
  private readonly own: PostQuantumKey;
  private readonly kem: XWingPair;
  private readonly signer: MlDsaPair;

  constructor(random: Random) {
    this.kem = xWingPairOf(random.bytes(32));
    this.signer = mlDsaPairOf('ML-DSA-44', random.bytes(32));
    this.own = {
      letter: 'X',
      algorithm: 'X-Wing',
      bytes: Buffer.concat([this.kem.bytes, this.signer.bytes]),
    };
    this.publicKey = encodePostQuantum('key', this.own);
  }

  /** Undefined if nothing can be sealed to `recipient`. */
  seal(data: Uint8Array, recipient: string, random: Uint8Array): Buffer | undefined {
    return withKey(recipient, (other) => {
      const { ciphertext, secret } = encapsulateXWing(
        other.bytes.subarray(0, sizes.kemKey),
        random,
      );
      const context = contextOf(secret, this.own, other);
      const head = Buffer.concat([version, ciphertext]);
      const cipher = createCipheriv('aes-256-gcm', context.key, context.nonce).setAAD(head);
      const signature = this.signer.sign(signedPart(context, data), senderContext);
      return Buffer.concat([
        head,
        cipher.update(signature),
        cipher.update(data),
        cipher.final(),
        cipher.getAuthTag(),
      ]);
    });
  }

  /** Undefined for what `sender` did not seal to this key. */
  open(sealed: Uint8Array, sender: string): Buffer | undefined {
    if (
      sealed.length < sizes.head + sizes.signature + sizes.tag ||
      !version.equals(sealed.subarray(0, version.length))
    )
      return undefined;
    return withKey(sender, (other) => {
      const head = sealed.subarray(0, sizes.head);
      const context = contextOf(
        this.kem.decapsulate(head.subarray(version.length)),
        other,
        this.own,
      );
      const cipher = createDecipheriv('aes-256-gcm', context.key, context.nonce);
      cipher.setAAD(head).setAuthTag(sealed.subarray(-sizes.tag));
      const inner = Buffer.concat([
        cipher.update(sealed.subarray(sizes.head, -sizes.tag)),
        cipher.final(),
      ]);
      const [signature, data] = [
        inner.subarray(0, sizes.signature),
        inner.subarray(sizes.signature),
      ];
      const key = other.bytes.subarray(sizes.kemKey);
      return verifyMlDsa('ML-DSA-44', key, signedPart(context, data), signature, senderContext)
        ? data
        : undefined;
    });
  }
}

function withKey(
  text: string,
  use: (key: PostQuantumKey) => Buffer | undefined,
): Buffer | undefined {
  const key = decodePostQuantum('key', text);
  try {
    return key?.algorithm === 'X-Wing' ? use(key) : undefined;
  } catch {
    // The key's numbers are out of range, or the box was changed.
    return undefined;
  }
}

function contextOf(
  shared: Uint8Array,
  sender: PostQuantumKey,
  recipient: PostQuantumKey,
): HpkeContext {
  return hpkeContextOf(
    shared,
    Buffer.concat([Buffer.from('NATS nkeys xkv2 hpke v1'), digestOf(sender), digestOf(recipient)]),
  );
}

function signedPart(context: HpkeContext, data: Uint8Array): Buffer {
  return Buffer.concat([
    context.exportSecret('NATS nkeys xkv2 auth v1'),
    createHash('sha256').update(data).digest(),
  ]);
}
