import type { BlockSecret } from '../format/block-stream.ts';

/** Encryption of a block's file: a stream cipher whose position is the offset in the file. */
export interface BlockCipher {
  /** Another thread makes the same cipher from it. */
  readonly secret: BlockSecret;
  /** Encrypts or decrypts `bytes` in place; the first of them stands at `position` in the file. */
  apply(bytes: Buffer, position: number): void;
  /** The same into a new buffer. */
  applied(bytes: Buffer, position: number): Buffer;
}
