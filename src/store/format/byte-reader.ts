import type { Nanos } from '../../base/nanos.ts';
import { StoreFormatError } from './format-error.ts';

/**
 * Reads the fields of store files in order. Every read is checked against the end, and truncated
 * input throws StoreFormatError. So do integers above 2^53 - 1, because such sequences are not
 * served.
 */
export class ByteReader {
  readonly buffer: Buffer;
  readonly end: number;
  at: number;
  private readonly what: string;
  /** The high and low 32 bits of the last varint. */
  private hi = 0;
  private lo = 0;

  /** `what` is the prefix of error messages. */
  constructor(buffer: Buffer, what: string, at = 0, end = buffer.length) {
    this.buffer = buffer;
    this.what = what;
    this.at = at;
    this.end = end;
  }

  fail(error: string): never {
    throw new StoreFormatError(`${this.what}: ${error}`);
  }

  /** Moves on by `size`; returns where that began. */
  skip(size: number): number {
    const at = this.at;
    if (size > this.end - at) this.fail('cut off');
    this.at = at + size;
    return at;
  }

  get left(): number {
    return this.end - this.at;
  }

  u8(): number {
    return this.buffer[this.skip(1)] as number;
  }

  u16(): number {
    return this.buffer.readUInt16LE(this.skip(2));
  }

  u32(): number {
    return this.buffer.readUInt32LE(this.skip(4));
  }

  u64(): number {
    const lo = this.u32();
    return this.whole(this.u32(), lo);
  }

  /** Returns a view, not a copy. */
  bytes(size: number): Buffer {
    const at = this.skip(size);
    return this.buffer.subarray(at, at + size);
  }

  latin1(size: number): string {
    const at = this.skip(size);
    return this.buffer.latin1Slice(at, at + size);
  }

  /** Reads an unsigned varint. */
  uvarint(): number {
    const { buffer, at } = this;
    if (at < this.end && (buffer[at] as number) < 0x80) {
      this.at = at + 1;
      return buffer[at] as number;
    }
    if (at + 1 < this.end && buffer[at + 1]! < 0x80) {
      this.at = at + 2;
      return (buffer[at]! & 0x7f) | (buffer[at + 1]! << 7);
    }
    this.halves();
    return this.whole(this.hi, this.lo);
  }

  /** A difference to `base`, which may be negative: Go writes it modulo 2^64. Returns the sum. */
  difference(base: number): number {
    this.halves();
    const sum = base + (this.hi | 0) * 2 ** 32 + this.lo;
    if (sum < 0 || sum > Number.MAX_SAFE_INTEGER) this.fail('number out of range');
    return sum;
  }

  /** Reads a signed varint of up to 53 bits. */
  varint(): number {
    this.halves();
    if (this.hi >= 2 ** 21) this.fail('number too large');
    const half = this.hi * 2 ** 31 + (this.lo >>> 1);
    return this.lo & 1 ? -half - 1 : half;
  }

  /** A signed varint of 64 bits, in two's complement. */
  varintNanos(into: Nanos): void {
    this.halves();
    const sign = -(this.lo & 1);
    into.lo = (((this.lo >>> 1) | (this.hi << 31)) ^ sign) >>> 0;
    into.hi = ((this.hi >>> 1) ^ sign) >>> 0;
  }

  private whole(hi: number, lo: number): number {
    if (hi >= 2 ** 21) this.fail('number above 2^53');
    return hi * 2 ** 32 + lo;
  }

  private halves(): void {
    let lo = 0;
    let hi = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.u8();
      const bits = byte & 0x7f;
      if (shift < 28) lo |= bits << shift;
      else if (shift === 28) {
        lo |= bits << 28;
        hi = bits >>> 4;
      } else hi |= bits << (shift - 32);
      if (byte < 0x80) {
        if (shift === 63 && byte > 1) break;
        this.lo = lo >>> 0;
        this.hi = hi >>> 0;
        return;
      }
    }
    this.fail('bad varint');
  }
}
