/**
 * The stream ciphers of blocks: XChaCha20 and AES-256-CTR whose position is the offset in the file. The same
 * keystream is used whenever a block is rewritten: the format has it so.
 */
import { type Cipheriv, createCipheriv, getCiphers } from 'node:crypto';
import { hchacha, xchacha20 } from '@noble/ciphers/chacha.js';

export type StoreCipherName = 'chacha' | 'aes';

/** XChaCha20 and XChaCha20-Poly1305: key and nonce of what is inside. `nonce` has 24 bytes. */
export function insideXChaCha(key: Buffer, nonce: Buffer): { key: Buffer; nonce: Buffer } {
  const sigma = wordsOf(Buffer.from('expand 32-byte k', 'latin1'));
  const subkey = new Uint32Array(8);
  hchacha(sigma, wordsOf(key), wordsOf(nonce.subarray(0, 16)), subkey);
  return {
    key: Buffer.from(subkey.buffer),
    nonce: Buffer.concat([Buffer.alloc(4), nonce.subarray(16, 24)]),
  };
}

/** A copy, aligned. */
function wordsOf(bytes: Buffer): Uint32Array {
  return new Uint32Array(new Uint8Array(bytes).buffer);
}

const blockBytes = { chacha: 64, aes: 16 };
let ciphers: string[] | undefined;

/** OpenSSL takes a while to list them, which a server without encryption is spared. */
function hasChaCha(): boolean {
  ciphers ??= getCiphers();
  return ciphers.includes('chacha20');
}

/** The arguments of a `BlockStream`. */
export interface BlockSecret {
  readonly cipher: StoreCipherName;
  readonly key: Uint8Array;
  readonly nonce: Uint8Array;
}

export class BlockStream {
  readonly secret: BlockSecret;
  private readonly cipher: StoreCipherName;
  private readonly key: Buffer;
  private readonly nonce: Buffer;
  private readonly slow: boolean;
  /** Where `running` goes on: blocks are mostly read and written from front to end. */
  private position = -1;
  private running: Cipheriv | undefined;

  /** `nonce`: 24 bytes for chacha, 16 for aes. */
  constructor(cipher: StoreCipherName, key: Buffer, nonce: Buffer, native = hasChaCha()) {
    this.secret = { cipher, key, nonce };
    this.cipher = cipher;
    this.slow = cipher === 'chacha' && !native;
    const inside = cipher === 'chacha' && native ? insideXChaCha(key, nonce) : { key, nonce };
    this.key = inside.key;
    this.nonce = inside.nonce;
  }

  /** Encrypts or decrypts in place; the first byte stands at `position` in the file. */
  apply(bytes: Buffer, position: number): void {
    if (bytes.length === 0) return;
    this.applied(bytes, position).copy(bytes);
  }

  /** The same into a new buffer. */
  applied(bytes: Buffer, position: number): Buffer {
    if (this.slow) return this.appliedSlowly(bytes, position);
    if (this.position !== position) this.seek(position);
    this.position = position + bytes.length;
    return this.running!.update(bytes);
  }

  private seek(position: number): void {
    const unit = blockBytes[this.cipher];
    const counter = Math.floor(position / unit);
    this.running =
      this.cipher === 'aes'
        ? createCipheriv('aes-256-ctr', this.key, advanced(this.nonce, counter))
        : createCipheriv('chacha20', this.key, chachaStart(this.nonce, counter));
    const within = position % unit;
    if (within > 0) this.running.update(Buffer.alloc(within));
  }

  /** Where Node has no ChaCha20. */
  private appliedSlowly(bytes: Buffer, position: number): Buffer {
    const within = position % blockBytes.chacha;
    const padded = Buffer.concat([Buffer.alloc(within), bytes]);
    const counter = (position - within) / blockBytes.chacha;
    const output = xchacha20(this.key, this.nonce, padded, undefined, counter);
    return Buffer.from(output.buffer, output.byteOffset + within, bytes.length);
  }
}

/** Counter (4 bytes, little endian) and nonce: what OpenSSL calls the IV of ChaCha20. */
function chachaStart(nonce: Buffer, counter: number): Buffer {
  const start = Buffer.alloc(16);
  start.writeUInt32LE(counter);
  nonce.copy(start, 4);
  return start;
}

/** A big-endian number of 16 bytes, plus `by`. */
function advanced(block: Buffer, by: number): Buffer {
  const sum = Buffer.from(block);
  let carry = by;
  for (let i = sum.length - 1; i >= 0 && carry > 0; i--) {
    const value = (sum[i] as number) + carry;
    sum[i] = value % 256;
    carry = Math.floor(value / 256);
  }
  return sum;
}
