/**
 * Hot: a reply subject made of a fixed beginning and numbers, as bytes: the one that acknowledges a
 * delivery. Budget: no string, no allocation. One is reused for every delivery of a consumer.
 */
import { nanosBehind, secondsOf } from '../base/nanos.ts';

export const paddingMax = 15;
/** Room for six numbers of up to 20 digits, their dots, the padding, and the slack of short copies. */
const numbersMax = 6 * 21 + paddingMax + 8;
const dot = 0x2e;
const zero = 0x30;

export class NumberedReply {
  /** The subject stands in [0, size). */
  readonly bytes: Buffer;
  readonly view: DataView;
  size = 0;
  /** Zeros in front of the last number. They make the subject another one, and clients read the same numbers. */
  padding = 0;
  private readonly prefixSize: number;

  /** `prefix` is a latin1 string that ends with a dot. */
  constructor(prefix: string) {
    this.bytes = Buffer.alloc(prefix.length + numbersMax);
    this.view = new DataView(this.bytes.buffer, this.bytes.byteOffset, this.bytes.length);
    this.prefixSize = this.bytes.latin1Write(prefix);
  }

  /** `<prefix><deliveries>.<sequence>.<delivery>.<time in ns>.<pending>` */
  set(deliveries: number, sequence: number, delivery: number, pending: number, time: Time): void {
    const { bytes } = this;
    let pos = writeDecimal(bytes, this.prefixSize, deliveries);
    bytes[pos++] = dot;
    pos = writeDecimal(bytes, pos, sequence);
    bytes[pos++] = dot;
    pos = writeDecimal(bytes, pos, delivery);
    bytes[pos++] = dot;
    pos = writeTime(bytes, pos, time);
    bytes[pos++] = dot;
    for (let left = this.padding; left > 0; left--) bytes[pos++] = zero;
    this.size = writeDecimal(bytes, pos, pending);
  }

  toString(): string {
    return this.bytes.latin1Slice(0, this.size);
  }
}

export interface Time {
  readonly timeHi: number;
  readonly timeLo: number;
}

function writeTime(to: Buffer, at: number, { timeHi, timeLo }: Time): number {
  const seconds = secondsOf(timeHi, timeLo);
  if (seconds === 0) return writeDecimal(to, at, timeLo);
  const start = writeDecimal(to, at, seconds);
  let rest = nanosBehind(seconds, timeLo);
  for (let pos = start + 8; pos >= start; pos--) {
    const next = (rest / 10) | 0;
    to[pos] = zero + (rest - next * 10);
    rest = next;
  }
  return start + 9;
}

/** Whole numbers from 0 to 2^53. Returns the position behind. */
export function writeDecimal(to: Uint8Array, at: number, value: number): number {
  if (value < 10) {
    to[at] = zero + value;
    return at + 1;
  }
  let digits = 2;
  for (let bound = 100; value >= bound; bound *= 10) digits++;
  let rest = value;
  let pos = at + digits;
  while (rest > 0x7fff_ffff) {
    const next = Math.floor(rest / 10);
    to[--pos] = zero + (rest - next * 10);
    rest = next;
  }
  while (pos > at) {
    const next = (rest / 10) | 0;
    to[--pos] = zero + (rest - next * 10);
    rest = next;
  }
  return at + digits;
}
