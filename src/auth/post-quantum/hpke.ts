/** The key schedule of HPKE (RFC 9180) in base mode with X-Wing, HKDF-SHA256 and AES-256-GCM, for a single message. */
import { createHmac } from 'node:crypto';

const suite = Buffer.concat([Buffer.from('HPKE-v1HPKE'), Buffer.from('647a00010002', 'hex')]);
const empty = Buffer.alloc(0);

export interface HpkeContext {
  readonly key: Buffer;
  readonly nonce: Buffer;
  /** 32 bytes that both sides know. */
  exportSecret(label: string): Buffer;
}

export function hpkeContextOf(shared: Uint8Array, info: Uint8Array): HpkeContext {
  const context = Buffer.concat([
    Buffer.of(0),
    extract(empty, 'psk_id_hash', empty),
    extract(empty, 'info_hash', info),
  ]);
  const secret = extract(shared, 'secret', empty);
  return {
    key: expand(secret, 'key', context, 32),
    nonce: expand(secret, 'base_nonce', context, 12),
    exportSecret: (label) =>
      expand(expand(secret, 'exp', context, 32), 'sec', Buffer.from(label), 32),
  };
}

function extract(salt: Uint8Array, label: string, input: Uint8Array): Buffer {
  return createHmac('sha256', salt).update(suite).update(label).update(input).digest();
}

/** One block of HKDF is enough for these lengths. */
function expand(secret: Buffer, label: string, info: Buffer, length: 12 | 32): Buffer {
  const input = Buffer.concat([
    Buffer.of(0, length),
    suite,
    Buffer.from(label),
    info,
    Buffer.of(1),
  ]);
  return createHmac('sha256', secret).update(input).digest().subarray(0, length);
}
