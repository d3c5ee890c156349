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
  /** The message that was looked at last, with the row that follows it. */
  readonly seen = { sequence: 0, size: 0, next: 0 };
  /** Where `seek` has stopped: the row, the one before it with its sequence, and the number of messages before it. */
  readonly place = { row: 0, rowBefore: 0, before: 0, passed: 0 };

  clear(): void {
    this.rows.clear();
    this.count = 0;
  }

  /** The list with one more at its end. */
  append(list: number, sequence: number, bytes: number): number {
    const { rows } = this;
    const row = rows.allocate();
    let first = row;
    if (list !== 0) {
      const page = rows.open(list - 1);
      first = page[rows.at + next]!;
      page[rows.at + next] = row;
    }
    const page = rows.open(row);
    page[rows.at + low] = sequence;
    page[rows.at + size] = bytes;
    page[rows.at + next] = first;
    this.count++;
    return row + 1;
  }

  /** The list with one more at its beginning, which in a ring is behind its end. */
  prepend(list: number, sequence: number, bytes: number): number {
    const longer = this.append(list, sequence, bytes);
    return list === 0 ? longer : list;
  }

  /** Sets `seen`, and returns its sequence. `before` is the sequence in front of the row. */
  private look(row: number, before: number): number {
    const { rows, seen } = this;
    const page = rows.open(row);
    const lower = page[rows.at + low]!;
    const lowerBefore = before % gapMax;
    seen.size = page[rows.at + size]!;
    seen.next = page[rows.at + next]!;
    seen.sequence = before - lowerBefore + lower + (lower <= lowerBefore ? gapMax : 0);
    return seen.sequence;
  }

  /** The list without its first message, which is `seen` then. */
  dropFirst(list: number, before = 0): number {
    const { rows } = this;
    const page = rows.open(list - 1);
    const link = rows.at + next;
    const row = page[link]!;
    this.look(row, before);
    page[link] = this.seen.next;
    rows.free(row);
    this.count--;
    return row === list - 1 ? 0 : list;
  }

  drop(list: number): void {
    for (let left = list; left !== 0;) left = this.dropFirst(left);
  }

  /** Fills `sequences` and `sizes`. `before` is the sequence in front of the list. */
  read(list: number, before: number): void {
    const { rows, sequences, sizes } = this;
    sequences.length = 0;
    sizes.length = 0;
    if (list === 0) return;
    let row = list - 1;
    let at = before;
    do {
      row = rows.get(row, next);
      at = this.look(row, at);
      sequences.push(at);
      sizes.push(this.seen.size);
    } while (row !== list - 1);
  }

  /** Returns the first sequence that is not below `from`, or 0 if there is none, and sets `place` and `seen`. */
  seek(list: number, before: number, from: number): number {
    const { rows, place } = this;
    place.before = before;
    place.passed = 0;
    if (list === 0) return 0;
    place.rowBefore = list - 1;
    do {
      place.row = rows.get(place.rowBefore, next);
      const sequence = this.look(place.row, place.before);
      if (sequence >= from) return sequence;
      place.before = sequence;
      place.rowBefore = place.row;
      place.passed++;
    } while (place.row !== list - 1);
    return 0;
  }

  /** The sequence behind the one that `seek` has found, or 0 at the end of the list. */
  behindFound(list: number, found: number): number {
    const { row } = this.place;
    return row === list - 1 ? 0 : this.look(this.rows.get(row, next), found);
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
    this.append(this.place.rowBefore + 1, sequence, bytes);
    return list;
  }
}
