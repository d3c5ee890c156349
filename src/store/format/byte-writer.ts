import { Buffer } from 'node:buffer';
import { invariant } from '../../base/invariant.ts';

/** Runs up to this are copied byte by byte. */
const shortBytes = 64;
/** Most files are small, and V8 collects its whole heap when many large buffers are allocated. */
const firstChunkBytesMax = 4096;
const chunkGrowth = 4;

/**
 * Builds a store file from its fields, in chunks, so that a large one is never copied to grow. The chunks
 * belong to whoever takes them.
 */
export class ByteWriter {
  private readonly chunkBytes: number;
  private readonly done: Buffer[] = [];
  private buffer: Buffer;
  private at = 0;

  constructor(chunkBytes = 4096) {
    this.chunkBytes = chunkBytes;
    this.buffer = Buffer.allocUnsafeSlow(Math.min(chunkBytes, firstChunkBytesMax));
  }

  /** What was written, in order; nothing may be written afterwards. */
  chunks(): Buffer[] {
    return [...this.done, this.buffer.subarray(0, this.at)];
  }

  /** What was written since the last call, in one piece. Writing may go on. */
  take(): Buffer {
    const taken = Buffer.concat(this.chunks());
    this.done.length = 0;
    this.at = 0;
    return taken;
  }

  /** What was written, in one piece. */
  finish(): Buffer {
    return this.done.length === 0 ? this.buffer.subarray(0, this.at) : Buffer.concat(this.chunks());
  }

  /** Room for `size` bytes in one piece; returns where. */
  private reserve(size: number): number {
    if (this.at + size > this.buffer.length) {
      this.done.push(this.buffer.subarray(0, this.at));
      const bytes = Math.min(this.chunkBytes, chunkGrowth * this.buffer.length);
      this.buffer = Buffer.allocUnsafeSlow(Math.max(bytes, size));
      this.at = 0;
    }
    const at = this.at;
    this.at += size;
    return at;
  }

  u8(value: number): void {
    const at = this.reserve(1);
    this.buffer[at] = value;
  }

  u16(value: number): void {
    const at = this.reserve(2);
    this.buffer.writeUInt16LE(value, at);
  }

  u32(value: number): void {
    const at = this.reserve(4);
    this.buffer.writeUInt32LE(value, at);
  }

  u64(value: number): void {
    this.u32(value % 2 ** 32);
    this.u32(Math.floor(value / 2 ** 32));
  }

  bytes(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length);
    this.buffer.set(bytes, at);
  }

  latin1(text: string): void {
    const at = this.reserve(text.length);
    this.buffer.latin1Write(text, at, text.length);
  }

  /** Bytes of another buffer. */
  copy(from: Buffer, start: number, end: number): void {
    let at = this.reserve(end - start);
    const { buffer } = this;
    // Subjects: a call costs more than their bytes.
    if (end - start <= shortBytes) for (let i = start; i < end; i++) buffer[at++] = from[i]!;
    else from.copy(buffer, at, start, end);
  }

  /** Unsigned, below 2^53. */
  uvarint(value: number): void {
    if (value < 0x80) {
      this.u8(value);
      return;
    }
    invariant(value < 2 ** 56, 'a uvarint has eight bytes at most');
    let at = this.reserve(8);
    let rest = value;
    for (; rest >= 2 ** 31; rest = Math.floor(rest / 128)) this.buffer[at++] = (rest % 128) | 0x80;
    for (; rest >= 0x80; rest >>>= 7) this.buffer[at++] = (rest & 0x7f) | 0x80;
    this.buffer[at++] = rest;
    this.at = at;
  }

  /** Signed, magnitude below 2^52. */
  varint(value: number): void {
    this.uvarint(value < 0 ? -2 * value - 1 : 2 * value);
  }

  /** What is to be added to another number, perhaps negative: unsigned, modulo 2^64, as Go has it. */
  difference(value: number): void {
    this.halves(Math.floor(value / 2 ** 32) >>> 0, (value % 2 ** 32) >>> 0);
  }

  /** A signed 64-bit value in two's complement, as two unsigned halves. */
  varintNanos(hi: number, lo: number): void {
    const sign = hi >= 0x80000000 ? 0xffffffff : 0;
    this.halves((((hi << 1) | (lo >>> 31)) ^ sign) >>> 0, ((lo << 1) ^ sign) >>> 0);
  }

  private halves(hi: number, lo: number): void {
    let high = hi;
    let low = lo;
    let at = this.reserve(10);
    while (high > 0 || low >= 0x80) {
      this.buffer[at++] = (low & 0x7f) | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
      high >>>= 7;
    }
    this.buffer[at++] = low;
    this.at = at;
  }
}
