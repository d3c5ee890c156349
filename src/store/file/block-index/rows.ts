/** Hot: rows of a block's index (format.ts) in memory. These are all its rows, or those that match one filter. */
import { firstAtLeast } from '../../../base/first-at-least.ts';
import type { Pieces } from '../../../platform/work-turns.ts';
import type { FilterSet } from '../../filter-set.ts';
import { ByteReader } from '../../format/byte-reader.ts';

/** The approximate size of the objects that hold the numbers. */
const overheadBytes = 1000;

export class IndexRows {
  readonly count: number;
  /** Where each record begins in the plain bytes of the block. Stubs count with their whole size, so they are not read by position. */
  readonly positions: Uint32Array;
  readonly sizes: Uint32Array;
  /** The number of each row's subject. Subject `n` is `texts[textStarts[n], textStarts[n + 1])`. */
  readonly subjects: Uint32Array;
  readonly textStarts: Uint32Array;
  texts: Buffer = noText;
  private readonly first: number;
  /** How far each sequence is from `first`. */
  private readonly distances: Uint32Array;

  /** Makes room for so many rows and subjects. */
  constructor(first: number, count: number, subjectCount: number) {
    const words = new Uint32Array(4 * count + subjectCount + 1);
    this.first = first;
    this.count = count;
    this.distances = words.subarray(0, count);
    this.positions = words.subarray(count, 2 * count);
    this.sizes = words.subarray(2 * count, 3 * count);
    this.subjects = words.subarray(3 * count, 4 * count);
    this.textStarts = words.subarray(4 * count);
  }

  /** Throws StoreFormatError. The tombstones are decoded when they are asked for. */
  static decode(body: Buffer, first: number): { rows: IndexRows; tombstones: () => number[] } {
    const from = new ByteReader(body, 'index of a block');
    const count = from.uvarint();
    const tombstoneCount = from.uvarint();
    const subjectCount = from.uvarint();
    if (count * 4 > from.left || subjectCount > count) from.fail('the counts are too high');
    const rows = new IndexRows(first, count, subjectCount);
    rows.readTexts(from);
    rows.readRows(from);
    return { rows, tombstones: () => readTombstones(from, tombstoneCount) };
  }

  private readTexts(from: ByteReader): void {
    const { textStarts } = this;
    let end = 0;
    for (let i = 1; i < textStarts.length; i++) {
      end += from.uvarint();
      textStarts[i] = end;
    }
    // A view would keep the whole file in the cache, or the pool of 64 KiB from which Node 26 takes small buffers.
    const texts = from.bytes(end);
    this.texts = Buffer.allocUnsafeSlow(end);
    texts.copy(this.texts);
  }

  private readRows(from: ByteReader): void {
    const { distances, positions, sizes, subjects, subjectCount } = this;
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

  get subjectCount(): number {
    return this.textStarts.length - 1;
  }

  get memoryBytes(): number {
    return this.texts.buffer.byteLength + this.distances.buffer.byteLength + overheadBytes;
  }

  sequenceOf(row: number): number {
    return this.first + this.distances[row]!;
  }

  subjectOf(row: number): string {
    const number = this.subjects[row]!;
    return this.texts.latin1Slice(this.textStarts[number]!, this.textStarts[number + 1]!);
  }

  subjectSizeOf(row: number): number {
    const number = this.subjects[row]!;
    return this.textStarts[number + 1]! - this.textStarts[number]!;
  }

  /** The first row whose sequence is not below the given one; `count` if there is none. */
  rowFrom(sequence: number): number {
    const distance = Math.max(0, sequence - this.first);
    // Unless sequences are missing, the distance is the row.
    if (distance < this.count && this.distances[distance] === distance) return distance;
    return firstAtLeast(this.distances, distance);
  }

  /** Copies the rows that match. Each piece compares `share` subjects with the filter. */
  *select(set: FilterSet, share: number): Pieces<IndexRows> {
    const matching: number[] = [];
    for (let from = 0; from < this.subjectCount; from += share) {
      if (from > 0) yield;
      this.compare(set, from, Math.min(this.subjectCount, from + share), matching);
    }
    if (matching.length === this.subjectCount) return this;
    return matching.length === 0 ? noRows : this.copyRowsOf(matching);
  }

  private compare(set: FilterSet, from: number, to: number, matching: number[]): void {
    const { texts, textStarts } = this;
    for (let number = from; number < to; number++) {
      const start = textStarts[number]!;
      const end = textStarts[number + 1]!;
      const fits =
        set.literal === undefined
          ? set.matches(texts, start, end)
          : isSame(set.literalBytes, texts, start, end);
      if (fits) matching.push(number);
    }
  }

  private copyRowsOf(matching: readonly number[]): IndexRows {
    const { subjects, count } = this;
    // The number of each subject in the copy, plus 1. It is 0 for those that do not match.
    const renumbered = new Uint32Array(this.subjectCount);
    for (let i = 0; i < matching.length; i++) renumbered[matching[i]!] = i + 1;
    let total = 0;
    for (let row = 0; row < count; row++) if (renumbered[subjects[row]!] !== 0) total++;
    const copy = new IndexRows(this.first, total, matching.length);
    for (let row = 0, at = 0; at < total; row++) {
      const number = renumbered[subjects[row]!]!;
      if (number === 0) continue;
      copy.distances[at] = this.distances[row]!;
      copy.positions[at] = this.positions[row]!;
      copy.sizes[at] = this.sizes[row]!;
      copy.subjects[at++] = number - 1;
    }
    copy.takeTexts(this, matching);
    return copy;
  }

  private takeTexts({ texts, textStarts }: IndexRows, numbers: readonly number[]): void {
    const length = numbers.reduce((sum, n) => sum + textStarts[n + 1]! - textStarts[n]!, 0);
    const own = Buffer.allocUnsafeSlow(length);
    for (let i = 0, at = 0; i < numbers.length; i++) {
      const end = textStarts[numbers[i]! + 1]!;
      for (let from = textStarts[numbers[i]!]!; from < end; from++) own[at++] = texts[from]!;
      this.textStarts[i + 1] = at;
    }
    this.texts = own;
  }
}

/** About how much memory so many rows take, if their subjects have an ordinary length. */
export const memoryOfRows = (count: number, subjectCount: number): number =>
  16 * count + 32 * subjectCount;

const noText = Buffer.alloc(0);
export const noRows = new IndexRows(0, 0, 0);

function readTombstones(from: ByteReader, count: number): number[] {
  const sequences: number[] = [];
  for (let i = 0, sequence = 0; i < count; i++) {
    sequence += from.varint();
    sequences.push(sequence);
  }
  return sequences;
}

/** Compares from the end, because the subjects of a stream usually begin alike. */
function isSame(literal: Buffer, texts: Buffer, start: number, end: number): boolean {
  if (end - start !== literal.length) return false;
  for (let i = literal.length - 1; i >= 0; i--) if (literal[i] !== texts[start + i]) return false;
  return true;
}
