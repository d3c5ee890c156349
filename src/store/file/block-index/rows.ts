/** Hot: the body of a block's index (format.ts) in memory, and which of its rows match a filter. */

import { firstAtLeast } from '../../../base/first-at-least.ts';
import type { Pieces } from '../../../platform/work-turns.ts';
import type { FilterSet } from '../../filter-set.ts';
import { ByteReader } from '../../format/byte-reader.ts';

/** The matches of this many filters are remembered, as long as they are not more than twice the rows. */
const rememberedMax = 256;

export class IndexRows {
  readonly count: number;
  /** Where each record begins in the plain bytes of the block. */
  readonly positions: Uint32Array;
  readonly sizes: Uint32Array;
  /** The number of each row's subject. Subject `n` is `texts[textStarts[n], textStarts[n + 1])`. */
  readonly subjects: Uint32Array;
  readonly texts: Buffer;
  readonly textStarts: Uint32Array;
  private readonly first: number;
  /** How far each sequence is from the first. */
  private readonly distances: Uint32Array;
  private readonly tombstoneCount: number;
  private readonly tombstoneBytes: Buffer;
  private readonly remembered = new Map<string, Uint32Array>();
  private rememberedRows = 0;

  /** Throws StoreFormatError. The rows refer to `body`. */
  constructor(body: Buffer, firstSequence: number) {
    const from = new ByteReader(body, 'index of a block');
    const count = from.uvarint();
    this.count = count;
    this.first = firstSequence;
    this.tombstoneCount = from.uvarint();
    const subjectCount = from.uvarint();
    if (count * 4 > from.left || subjectCount > count) from.fail('the counts are too high');
    const words = new Uint32Array(4 * count + subjectCount + 1);
    this.distances = words.subarray(0, count);
    this.positions = words.subarray(count, 2 * count);
    this.sizes = words.subarray(2 * count, 3 * count);
    this.subjects = words.subarray(3 * count, 4 * count);
    this.textStarts = words.subarray(4 * count);
    this.texts = from.bytes(readLengths(from, this.textStarts));
    this.readRows(from, subjectCount);
    this.tombstoneBytes = from.bytes(from.left);
  }

  private readRows(from: ByteReader, subjectCount: number): void {
    const { distances, positions, sizes, subjects } = this;
    for (let row = 0, distance = 0, end = 0; row < this.count; row++) {
      distance += from.uvarint();
      distances[row] = distance;
      end += from.uvarint();
      positions[row] = end;
      sizes[row] = from.uvarint();
      end += sizes[row]!;
      subjects[row] = from.uvarint();
      if (subjects[row]! >= subjectCount) from.fail('a row has no subject');
    }
  }

  /** Includes the most that remembered matches can take. */
  get memoryBytes(): number {
    return this.texts.buffer.byteLength + this.distances.buffer.byteLength + 8 * this.count;
  }

  sequenceOf(row: number): number {
    return this.first + this.distances[row]!;
  }

  subjectOf(row: number): string {
    const number = this.subjects[row]!;
    return this.texts.latin1Slice(this.textStarts[number]!, this.textStarts[number + 1]!);
  }

  /** The first row whose sequence is not below the given one; `count` if there is none. */
  rowFrom(sequence: number): number {
    const distance = Math.max(0, sequence - this.first);
    // Unless sequences are missing, the distance is the row.
    if (this.distances[distance] === distance) return distance;
    return firstAtLeast(this.distances, distance);
  }

  tombstones(): number[] {
    const from = new ByteReader(this.tombstoneBytes, 'index of a block');
    const sequences: number[] = [];
    for (let i = 0; i < this.tombstoneCount; i++) {
      sequences.push((sequences[i - 1] ?? 0) + from.varint());
    }
    return sequences;
  }

  get subjectCount(): number {
    return this.textStarts.length - 1;
  }

  /** The rows that match, in ascending order, if `findMatches` has found them lately. */
  matches(set: FilterSet): Uint32Array | undefined {
    return this.remembered.get(set.key);
  }

  /** Compares `share` subjects with the filter in each piece. */
  *findMatches(set: FilterSet, share: number): Pieces<Uint32Array> {
    const isMatch = new Uint8Array(this.subjectCount);
    for (let from = 0; from < isMatch.length; from += share) {
      if (from > 0) yield;
      this.mark(set, isMatch, from, Math.min(isMatch.length, from + share));
    }
    const found = isMatch.includes(1) ? this.rowsWith(isMatch) : noRows;
    this.remember(set, found);
    return found;
  }

  private mark(set: FilterSet, isMatch: Uint8Array, from: number, to: number): void {
    const { texts, textStarts } = this;
    for (let number = from; number < to; number++) {
      const start = textStarts[number]!;
      const end = textStarts[number + 1]!;
      const fits =
        set.literal === undefined
          ? set.matches(texts, start, end)
          : isSame(set.literalBytes, texts, start, end);
      if (fits) isMatch[number] = 1;
    }
  }

  private rowsWith(isMatch: Uint8Array): Uint32Array {
    const { subjects, count } = this;
    let total = 0;
    for (let row = 0; row < count; row++) total += isMatch[subjects[row]!]!;
    const found = new Uint32Array(total);
    for (let row = 0, at = 0; at < total; row++)
      if (isMatch[subjects[row]!] === 1) found[at++] = row;
    return found;
  }

  private remember(set: FilterSet, found: Uint32Array): void {
    const { remembered } = this;
    if (remembered.has(set.key)) return;
    this.rememberedRows += found.length;
    for (const [oldest, rows] of remembered) {
      if (remembered.size < rememberedMax && this.rememberedRows <= 2 * this.count) break;
      remembered.delete(oldest);
      this.rememberedRows -= rows.length;
    }
    remembered.set(set.key, found);
  }
}

export const noRows = new Uint32Array(0);

/** Compares from the end, because the subjects of a stream usually begin alike. */
function isSame(literal: Buffer, texts: Buffer, start: number, end: number): boolean {
  if (end - start !== literal.length) return false;
  for (let i = literal.length - 1; i >= 0; i--) if (literal[i] !== texts[start + i]) return false;
  return true;
}

/** Fills `starts` with the sums of the lengths, and returns the last one. */
function readLengths(from: ByteReader, starts: Uint32Array): number {
  let end = 0;
  for (let i = 1; i < starts.length; i++) {
    end += from.uvarint();
    starts[i] = end;
  }
  return end;
}
