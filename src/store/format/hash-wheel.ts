/**
 * Which message expires when: what thw.db holds. Named after nats-server's structure; here it is a heap of rows of
 * words and a hash table by sequence, 30 bytes an entry and no object, so that any entry can be removed
 * and the earliest is always known.
 *
 * Times are nanoseconds since 1970 in halves; among equal ones the lower sequence comes first.
 */
import { PagedWords } from './paged-words.ts';
import { mixHash, RowTable } from './row-table.ts';
import { beginSideFile, readSideFile } from './side-file.ts';

const words = { sequence: 0, timeHi: 2, timeLo: 3, place: 4 } as const;
const wordsPerEntry = 5;
const two32 = 0x1_0000_0000;

export class HashWheel {
  private readonly rows = new PagedWords(wordsPerEntry);
  private readonly table = new RowTable((row) => hashOf(this.rows.getWide(row, words.sequence)));
  /** Rows; the earliest is at 0, and nobody is later than its children at 2i + 1 and 2i + 2. */
  private heap = new Uint32Array(16);
  /** The number of messages that expire. */
  size = 0;

  /** Memory, in bytes. */
  get memoryBytes(): number {
    return this.rows.bytes + this.table.bytes + this.heap.byteLength;
  }

  has(sequence: number): boolean {
    return this.rowOf(sequence) >= 0;
  }

  /** A sequence that is there gets the new time. */
  add(sequence: number, timeHi: number, timeLo: number): void {
    const { rows } = this;
    let row = this.rowOf(sequence);
    if (row < 0) {
      row = rows.allocate();
      rows.setWide(row, words.sequence, sequence);
      this.table.add(row, hashOf(sequence));
      if (this.size === this.heap.length) {
        const grown = new Uint32Array(this.size * 2);
        grown.set(this.heap);
        this.heap = grown;
      }
      this.put(this.size++, row);
    }
    rows.set(row, words.timeHi, timeHi);
    rows.set(row, words.timeLo, timeLo);
    this.settle(rows.get(row, words.place));
  }

  /** False when it was not there. */
  remove(sequence: number): boolean {
    const row = this.rowOf(sequence);
    if (row < 0) return false;
    const place = this.rows.get(row, words.place);
    const last = this.heap[--this.size]!;
    if (last !== row) {
      this.put(place, last);
      this.settle(place);
    }
    this.table.remove(row, hashOf(sequence));
    this.rows.free(row);
    if (this.size === 0) this.clear();
    return true;
  }

  clear(): void {
    this.rows.clear();
    this.table.clear();
    this.heap = new Uint32Array(16);
    this.size = 0;
  }

  /** The sequence that expires first; -1: none. */
  get firstSequence(): number {
    return this.size === 0 ? -1 : this.rows.getWide(this.heap[0]!, words.sequence);
  }

  /** Whether anything has expired at this time. */
  isDue(nowHi: number, nowLo: number): boolean {
    if (this.size === 0) return false;
    const hi = this.rows.get(this.heap[0]!, words.timeHi);
    return hi < nowHi || (hi === nowHi && this.rows.get(this.heap[0]!, words.timeLo) <= nowLo);
  }

  /** Wall-clock milliseconds of the next expiry, never too early by more than rounding; Infinity: none. */
  nextMs(): number {
    if (this.size === 0) return Number.POSITIVE_INFINITY;
    const row = this.heap[0]!;
    return (this.rows.get(row, words.timeHi) * two32 + this.rows.get(row, words.timeLo)) / 1e6;
  }

  /** All entries, in no order; `visit` must not change them. */
  forEach(visit: (sequence: number, timeHi: number, timeLo: number) => void): void {
    const { rows } = this;
    for (let i = 0; i < this.size; i++) {
      const row = this.heap[i]!;
      const sequence = rows.getWide(row, words.sequence);
      visit(sequence, rows.get(row, words.timeHi), rows.get(row, words.timeLo));
    }
  }

  private rowOf(sequence: number): number {
    const hash = hashOf(sequence);
    const table = this.table.tableOf(hash);
    const mask = table.length - 1;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const row = table[slot]! - 1;
      if (row < 0 || this.rows.getWide(row, words.sequence) === sequence) return row;
    }
  }

  // ---- the heap ----

  private put(place: number, row: number): void {
    this.heap[place] = row;
    this.rows.set(row, words.place, place);
  }

  private isBefore(a: number, b: number): boolean {
    const { rows } = this;
    const high = rows.get(a, words.timeHi) - rows.get(b, words.timeHi);
    if (high !== 0) return high < 0;
    const low = rows.get(a, words.timeLo) - rows.get(b, words.timeLo);
    if (low !== 0) return low < 0;
    return rows.getWide(a, words.sequence) < rows.getWide(b, words.sequence);
  }

  /** Moves what stands at a place to where its time belongs. */
  private settle(from: number): void {
    const row = this.heap[from]!;
    let place = from;
    while (place > 0) {
      const parent = (place - 1) >> 1;
      if (!this.isBefore(row, this.heap[parent]!)) break;
      this.put(place, this.heap[parent]!);
      place = parent;
    }
    for (let child = place * 2 + 1; child < this.size; child = place * 2 + 1) {
      if (child + 1 < this.size && this.isBefore(this.heap[child + 1]!, this.heap[child]!)) child++;
      if (!this.isBefore(this.heap[child]!, row)) break;
      this.put(place, this.heap[child]!);
      place = child;
    }
    this.put(place, row);
  }
}

function hashOf(sequence: number): number {
  return mixHash((sequence | 0) ^ Math.imul((sequence / two32) | 0, 0x9e3779b1));
}

/** thw.db; `stamp` is the stream's last sequence + 1. */
export function encodeHashWheel(wheel: HashWheel, stamp: number): Buffer {
  const to = beginSideFile(wheel.size, stamp, 256 * 1024);
  wheel.forEach((sequence, hi, lo) => {
    to.varintNanos(hi, lo);
    to.uvarint(sequence);
  });
  return to.finish();
}

/** The entries and the stamp of a thw.db; undefined when the file is damaged or unknown. */
export function decodeHashWheel(bytes: Buffer): { wheel: HashWheel; stamp: number } | undefined {
  const wheel = new HashWheel();
  const time = { hi: 0, lo: 0 };
  const stamp = readSideFile(bytes, 'thw.db', (from) => {
    from.varintNanos(time);
    wheel.add(from.uvarint(), time.hi, time.lo);
  });
  return stamp === undefined ? undefined : { wheel, stamp };
}
