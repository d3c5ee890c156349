/**
 * Hot: short lists of messages with their sizes, in ascending order: 12 bytes per message, in rows that are never
 * moved (format/paged-words.ts). A list is one number: 0 if it is empty, else the row of its last message + 1. That
 * row points to the first one, so both ends are found at once. Any other message is found from the front, and each
 * change touches two rows.
 *
 * A row has the lower 32 bits of a sequence: neighbours are closer than `gapMax`, and the owner knows the sequence
 * before the first.
 */
import { PagedWords } from '../format/paged-words.ts';

const low = 0;
const size = 1;
const next = 2;
export const gapMax = 0x1_0000_0000;

export class SequenceLists {
  private readonly rows = new PagedWords(3);
  /** Messages in all lists. */
  count = 0;
  /** What `read` has read. */
  readonly sequences: number[] = [];
  readonly sizes: number[] = [];
  /** Where `seek` has stopped: the row, the one before it with its sequence, and the number of messages before it. */
  readonly place = { row: 0, rowBefore: 0, before: 0, passed: 0 };

  clear(): void {
    this.rows.clear();
    this.count = 0;
  }

  /** The list with one more at its end. */
  append(list: number, sequence: number, bytes: number): number {
    return this.insert(list, sequence, bytes) + 1;
  }

  /** The list with one more at its beginning. */
  prepend(list: number, sequence: number, bytes: number): number {
    const row = this.insert(list, sequence, bytes);
    return list === 0 ? row + 1 : list;
  }

  /** Inserts behind the last row of `list`, which is before its first one. */
  private insert(list: number, sequence: number, bytes: number): number {
    const { rows } = this;
    const row = rows.allocate();
    this.count++;
    rows.set(row, low, sequence);
    rows.set(row, size, bytes);
    rows.set(row, next, list === 0 ? row : rows.get(list - 1, next));
    if (list !== 0) rows.set(list - 1, next, row);
    return row;
  }

  /** Sequence and size of the first message of a list that has one; `before`: the sequence in front of it. */
  firstSequence(list: number, before: number): number {
    return this.sequenceOf(this.rows.get(list - 1, next), before);
  }

  firstSize(list: number): number {
    return this.rows.get(this.rows.get(list - 1, next), size);
  }

  private sequenceOf(row: number, before: number): number {
    const lower = this.rows.get(row, low);
    const lowerBefore = before % gapMax;
    return before - lowerBefore + lower + (lower <= lowerBefore ? gapMax : 0);
  }

  /** The list without its first message. */
  dropFirst(list: number): number {
    const { rows } = this;
    const row = rows.get(list - 1, next);
    const isOnly = row === list - 1;
    if (!isOnly) rows.set(list - 1, next, rows.get(row, next));
    rows.free(row);
    this.count--;
    return isOnly ? 0 : list;
  }

  drop(list: number): void {
    for (let left = list; left !== 0;) left = this.dropFirst(left);
  }

  /** Fills `sequences` and `sizes`; `before` as above. */
  read(list: number, before: number): void {
    const { rows, sequences, sizes } = this;
    sequences.length = 0;
    sizes.length = 0;
    if (list === 0) return;
    let row = list - 1;
    let at = before;
    do {
      row = rows.get(row, next);
      at = this.sequenceOf(row, at);
      sequences.push(at);
      sizes.push(rows.get(row, size));
    } while (row !== list - 1);
  }

  /** Returns the first sequence that is not below `from`, or 0 if there is none, and sets `place`. */
  seek(list: number, before: number, from: number): number {
    const { rows, place } = this;
    place.before = before;
    place.passed = 0;
    if (list === 0) return 0;
    place.rowBefore = list - 1;
    do {
      place.row = rows.get(place.rowBefore, next);
      const sequence = this.sequenceOf(place.row, place.before);
      if (sequence >= from) return sequence;
      place.before = sequence;
      place.rowBefore = place.row;
      place.passed++;
    } while (place.row !== list - 1);
    return 0;
  }

  /** The size of the message that `seek` has found. */
  foundSize(): number {
    return this.rows.get(this.place.row, size);
  }

  /** The sequence behind the one that `seek` has found, or 0 at the end of the list. */
  behindFound(list: number, found: number): number {
    const { row } = this.place;
    return row === list - 1 ? 0 : this.sequenceOf(this.rows.get(row, next), found);
  }

  /** The list without the message that `seek` has found. */
  dropFound(list: number): number {
    const { row, rowBefore } = this.place;
    if (this.dropFirst(rowBefore + 1) === 0) return 0;
    return row === list - 1 ? rowBefore + 1 : list;
  }

  /** The list with one more at its place in the order. */
  add(list: number, before: number, sequence: number, bytes: number): number {
    if (this.seek(list, before, sequence) === 0) return this.append(list, sequence, bytes);
    this.insert(this.place.rowBefore + 1, sequence, bytes);
    return list;
  }
}
