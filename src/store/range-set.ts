/** A set of sequences, kept as ranges. Unlike a `SequenceSet`, a range of any length takes the same memory. */
import { firstAtLeast, firstWhere } from '../base/first-at-least.ts';
import type { ByteReader } from './format/byte-reader.ts';
import type { ByteWriter } from './format/byte-writer.ts';

export interface SequenceRange {
  readonly first: number;
  readonly last: number;
}

/** A longer leaf is split, so that an insertion moves only a few numbers. */
const leafLengthMax = 1024;

export class RangeSet {
  /** The number of ranges. No two of them touch. */
  size = 0;
  /** The first and the last sequence of each range, in ascending order. No leaf is empty. */
  private readonly leaves: number[][] = [];

  static of(ranges: Iterable<SequenceRange>): RangeSet {
    const set = new RangeSet();
    set.addAll(ranges);
    return set;
  }

  /** The highest sequence, or 0. */
  get last(): number {
    return this.leaves.at(-1)?.at(-1) ?? 0;
  }

  add(first: number, last = first): void {
    const tail = this.leaves.at(-1);
    if (tail !== undefined && first <= this.last) this.insert(first, last);
    else if (tail !== undefined && first === this.last + 1) tail[tail.length - 1] = last;
    else {
      if (tail === undefined || tail.length >= leafLengthMax) this.leaves.push([first, last]);
      else tail.push(first, last);
      this.size++;
    }
  }

  addAll(ranges: Iterable<SequenceRange>): void {
    for (const { first, last } of ranges) this.add(first, last);
  }

  private insert(first: number, last: number): void {
    const { leaves } = this;
    const index = this.leafOf(first - 1);
    const leaf = leaves[index]!;
    const at = firstAtLeast(leaf, first - 1) & ~1;
    if (leaf[at]! <= first && last <= leaf[at + 1]!) return;
    const start = Math.min(first, leaf[at]!);
    let end = this.absorb(leaf, at, last);
    for (let next = leaves[index + 1]; next && next[0]! <= end + 1; next = leaves[index + 1]) {
      end = this.absorb(next, 0, end);
      if (next.length === 0) leaves.splice(index + 1, 1);
    }
    leaf.splice(at, 0, start, end);
    this.size++;
    if (leaf.length > leafLengthMax) leaves.splice(index + 1, 0, leaf.splice(leafLengthMax / 2));
  }

  /** Removes the ranges from `at` on that touch a range which ends at `last`, and returns their common end. */
  private absorb(leaf: number[], at: number, last: number): number {
    const end = (firstAtLeast(leaf, last + 2) + 1) & ~1;
    this.size -= (end - at) / 2;
    return Math.max(last, leaf.splice(at, end - at).at(-1) ?? 0);
  }

  private leafOf(sequence: number): number {
    return firstWhere(this.leaves, (leaf) => leaf[leaf.length - 1]! >= sequence);
  }

  /** The first range that ends at this sequence or later. */
  next(sequence: number): SequenceRange | undefined {
    const leaf = this.leaves[this.leafOf(sequence)];
    if (leaf === undefined) return undefined;
    const at = firstAtLeast(leaf, sequence) & ~1;
    return { first: leaf[at]!, last: leaf[at + 1]! };
  }

  has(sequence: number): boolean {
    return this.hasAny({ first: sequence, last: sequence });
  }

  hasAny({ first, last }: SequenceRange): boolean {
    const range = this.next(first);
    return range !== undefined && range.first <= last;
  }

  hasAll(ranges: Iterable<SequenceRange>): boolean {
    return this.missingOf(ranges).next().done === true;
  }

  /** The parts of these ranges that are not in the set. */
  *missingOf(ranges: Iterable<SequenceRange>): Generator<SequenceRange, undefined> {
    for (const { first, last } of ranges) {
      for (let from = first; from <= last;) {
        const own = this.next(from) ?? { first: last + 1, last };
        if (own.first > from) yield { first: from, last: Math.min(last, own.first - 1) };
        from = own.last + 1;
      }
    }
  }

  *[Symbol.iterator](): Generator<SequenceRange> {
    for (const leaf of this.leaves)
      for (let at = 0; at < leaf.length; at += 2) yield { first: leaf[at]!, last: leaf[at + 1]! };
  }

  copy(): RangeSet {
    const copy = new RangeSet();
    for (const leaf of this.leaves) copy.leaves.push(leaf.slice());
    copy.size = this.size;
    return copy;
  }

  /** Writes the number of ranges, and then each bound as its distance from the one before. */
  encode(to: ByteWriter): void {
    let before = 0;
    to.uvarint(this.size);
    for (const leaf of this.leaves) {
      for (const bound of leaf) {
        to.uvarint(bound - before);
        before = bound;
      }
    }
  }

  /** Throws StoreFormatError. */
  static decode(from: ByteReader): RangeSet {
    const set = new RangeSet();
    for (let left = from.uvarint(); left > 0; left--) {
      const first = set.last + from.uvarint();
      const last = first + from.uvarint();
      if (first <= set.last || last >= Number.MAX_SAFE_INTEGER) from.fail('an invalid range');
      set.add(first, last);
    }
    return set;
  }
}
