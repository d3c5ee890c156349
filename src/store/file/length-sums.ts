/**
 * Checksums of the lengths that a record's own checksum leaves out.
 *
 * nats-server hashes the subject, the header and the payload as one run of bytes. So nothing protects the length that divides that run:
 * the length of the header, or without a header that of the subject. One flipped bit there gives a valid record of another message.
 *
 * A block therefore has three sums for each _span_ of its plain bytes, which usually is a segment:
 *
 * - `identity` adds up the checksums of the records. If it differs, the span has other records now, and its sums say nothing.
 * - `total` adds up the lengths. Its difference is the amount by which a length is wrong.
 * - `mixed` adds up a hash of each length with its record's checksum. Only the damaged record explains its difference.
 *
 * So one wrong length in a span is corrected, and nothing is lost. Sums are taken from records in memory, before these leave the cache
 * and before the state is saved. They are stored in `tnatsd.db`. A span that has none, as in a store of nats-server, gets them when it
 * is first read.
 */

import type { ByteReader } from '../format/byte-reader.ts';
import type { ByteWriter } from '../format/byte-writer.ts';
import { mixHash } from '../format/row-table.ts';
import { checksumBytes, dividerAt, plausibleAt, setDividerAt, sizeAt } from './record.ts';

export interface Span {
  /** Positions in the plain bytes of the block. */
  readonly start: number;
  readonly end: number;
  readonly identity: number;
  readonly total: number;
  readonly mixed: number;
}

/** Plain bytes of a block. A record begins at their start, which is at `start` in the block. */
export interface Records {
  readonly view: DataView;
  readonly start: number;
  readonly used: number;
}

export class LengthSums {
  /** In the order of their positions. They do not overlap. */
  spans: Span[] = [];

  /** The length of the span that begins at this position, or 0. */
  lengthFrom(start: number): number {
    return (this.spans.find((span) => span.start === start)?.end ?? start) - start;
  }

  /** Takes the sums of records that this process has written or checked, unless it has them. */
  learn(records: Records): void {
    const { start, used } = records;
    if (used <= 0 || this.lengthFrom(start) === used) return;
    this.forget(start, start + used);
    const span = sumsOf(records, start, start + used);
    if (span === undefined) return;
    const next = this.spans.findIndex((other) => other.start > start);
    this.spans.splice(next < 0 ? this.spans.length : next, 0, span);
  }

  /** Checks records that were read from disk, and corrects them in memory. Returns whether a length was wrong. */
  correct(records: Records): boolean {
    let isDamaged = false;
    for (const span of spansWithin(this.spans, records)) {
      const found = sumsOf(records, span.start, span.end);
      if (found?.identity !== span.identity) this.forget(span.start, span.end);
      else if (found.mixed !== span.mixed) {
        isDamaged = true;
        correctOne(records, span, found);
      }
    }
    return isDamaged;
  }

  private forget(start: number, end: number): void {
    this.spans = this.spans.filter((span) => span.end <= start || span.start >= end);
  }

  encode(to: ByteWriter): void {
    to.uvarint(this.spans.length);
    for (const { start, end, identity, total, mixed } of this.spans) {
      to.uvarint(start);
      to.uvarint(end - start);
      for (const sum of [identity, total, mixed]) to.u32(sum >>> 0);
    }
  }

  /** Throws StoreFormatError. */
  static decode(from: ByteReader): LengthSums {
    const sums = new LengthSums();
    for (let left = from.uvarint(); left > 0; left--) {
      const start = from.uvarint();
      const end = start + from.uvarint();
      const [identity, total, mixed] = [from.u32() | 0, from.u32() | 0, from.u32() | 0];
      sums.spans.push({ start, end, identity, total, mixed });
    }
    return sums;
  }
}

/** For readers that leave damage to the loader. It changes nothing. */
export function hasWrongLength(spans: readonly Span[], records: Records): boolean {
  return spansWithin(spans, records).some((span) => {
    const found = sumsOf(records, span.start, span.end);
    return found?.identity === span.identity && found.mixed !== span.mixed;
  });
}

function spansWithin(spans: readonly Span[], { start, used }: Records): Span[] {
  return spans.filter((span) => span.start >= start && span.end <= start + used);
}

/** Hot. Undefined: these bytes are not whole records. */
function sumsOf(records: Records, start: number, end: number): Span | undefined {
  const { view } = records;
  const last = end - records.start;
  let identity = 0;
  let total = 0;
  let mixed = 0;
  for (let at = start - records.start; at < last; at += sizeAt(view, at)) {
    if (!plausibleAt(view, at, last)) return undefined;
    const length = dividerAt(view, at);
    identity = (identity + view.getInt32(at + sizeAt(view, at) - checksumBytes, true)) | 0;
    total = (total + length) | 0;
    mixed = (mixed + mixAt(view, at, length)) | 0;
  }
  return { start, end, identity, total, mixed };
}

function mixAt(view: DataView, at: number, length: number): number {
  return mixHash(view.getInt32(at + sizeAt(view, at) - 4, true) ^ length) | 0;
}

/** It changes nothing if several lengths are wrong. */
function correctOne({ view, start }: Records, right: Span, found: Span): void {
  const excess = found.total - right.total;
  const difference = (found.mixed - right.mixed) | 0;
  for (let at = right.start - start; at < right.end - start; at += sizeAt(view, at)) {
    const length = dividerAt(view, at);
    const original = (length - excess) | 0;
    if (((mixAt(view, at, length) - mixAt(view, at, original)) | 0) !== difference) continue;
    setDividerAt(view, at, original);
    return;
  }
}
