/**
 * Hot: the arguments of a client's line in any form that nats-server accepts: blanks and tabs in any number, sizes with leading
 * zeros. Budget: one pass over the line, no allocation.
 */
import type { InboundMsg } from './inbound-msg.ts';

const SP = 0x20;
const TAB = 0x09;
const CR = 0x0d;
const LF = 0x0a;
const argumentsMax = 4;

/** The line that was split last. */
export const line = {
  /** Where its arguments end. A CR anywhere drops the byte before LF. */
  end: 0,
  count: 0,
  /** Its arguments have single blanks between them, and CRLF right behind them. */
  isCanonical: true,
};
const starts = new Int32Array(argumentsMax);
const ends = new Int32Array(argumentsMax);

/**
 * Splits the line whose first argument begins at `from`, whatever that byte is. Returns where its LF is, or -1 if that has not
 * arrived. The byte at `end` must be 0.
 */
export function splitLine(buffer: Buffer, from: number, end: number): number {
  let count = 0;
  let sawCr = 0;
  let isCanonical = true;
  for (let start = from, at = from + 1; ; at++) {
    while (buffer[at]! > SP) at++;
    if (at >= end) {
      line.end = end - sawCr;
      return -1;
    }
    const byte = buffer[at];
    if (byte === CR) sawCr = 1;
    if (byte !== SP && byte !== LF && byte !== TAB) continue;
    const stop = byte === LF ? at - sawCr : at;
    if (stop <= start || byte === TAB) isCanonical = false;
    if (stop > start && count++ < argumentsMax) {
      starts[count - 1] = start;
      ends[count - 1] = stop;
    }
    if (byte === LF) {
      line.end = stop;
      line.count = count;
      line.isCanonical = isCanonical && buffer[stop] === CR;
      return at;
    }
    start = at + 1;
  }
}

/** A size: 1 to 9 digits; -1 for anything else. */
export function parseSize(buffer: Uint8Array, start: number, end: number): number {
  if (end === start || end - start > 9) return -1;
  let size = 0;
  for (let i = start; i < end; i++) {
    const digit = buffer[i]! - 0x30;
    if (digit < 0 || digit > 9) return -1;
    size = size * 10 + digit;
  }
  return size;
}

/** Fills `msg` from `line`, which is `subject [reply] [header size] size`. Returns what is wrong with it, or null. */
export function readMessageArguments(msg: InboundMsg, hasHeader: boolean): string | null {
  const { buffer } = msg;
  const last = line.count - 1;
  const sizesAt = hasHeader ? last - 1 : last;
  if (sizesAt !== 1 && sizesAt !== 2) return 'Parse Error';
  const header = hasHeader ? parseSize(buffer, starts[sizesAt]!, ends[sizesAt]!) : -1;
  if (hasHeader && header < 0) return 'Bad or Missing Header Size';
  const size = parseSize(buffer, starts[last]!, ends[last]!);
  if (size < 0) return hasHeader ? 'Bad or Missing Total Size' : 'Bad or Missing Size';
  if (header > size) return 'Header Size larger then TotalSize';
  msg.subjectStart = starts[0]!;
  // `PUB LF…`: nats-server takes the LF as the subject's first byte, and so lets a publisher break the
  // lines of everybody who listens. Here such a message goes to nobody.
  msg.subjectEnd = buffer[starts[0]!] === LF ? starts[0]! : ends[0]!;
  msg.replyStart = starts[1]!;
  msg.replyEnd = sizesAt === 2 ? ends[1]! : starts[1]!;
  // A header of no bytes is no header: the message goes on as PUB would have sent it.
  msg.headerSize = header === 0 ? -1 : header;
  msg.size = size;
  msg.sizesStart = starts[header === 0 ? last : sizesAt]!;
  msg.sizesEnd = ends[last]!;
  msg.tailStart = line.isCanonical && header !== 0 ? starts[1]! : -1;
  return null;
}

/** nats-server takes HMSG from a client and ignores its arguments: an empty message to nobody. */
export function ignoreArguments(msg: InboundMsg): void {
  msg.subjectStart = msg.subjectEnd = msg.replyStart = msg.replyEnd = line.end;
  msg.sizesStart = msg.sizesEnd = line.end;
  msg.headerSize = msg.size = 0;
  msg.tailStart = -1;
}
