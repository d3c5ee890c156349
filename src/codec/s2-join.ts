/** Makes one S2 block of parts that were compressed one after the other, so that long data need not be compressed at once. */
import { Buffer } from 'node:buffer';
import { encodeS2Block } from './s2-block.ts';

/** The elements of a block refer only to bytes of their own part, so they can follow those of another part. */
export class JoinedS2Block {
  private readonly elements: Buffer[] = [];
  private length = 0;

  add(part: Uint8Array): void {
    const block = encodeS2Block(part);
    this.elements.push(block.subarray(block.findIndex((byte) => byte < 0x80) + 1));
    this.length += part.length;
  }

  finish(): Buffer {
    const varint: number[] = [];
    let rest = this.length;
    for (; rest >= 0x80; rest = Math.floor(rest / 128)) varint.push((rest & 0x7f) | 0x80);
    return Buffer.concat([Buffer.of(...varint, rest), ...this.elements]);
  }
}
