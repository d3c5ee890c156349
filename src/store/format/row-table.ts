/**
 * Hot: a hash table of numbers of rows, for owners that keep keys and hashes in rows themselves. A search walks
 * through the table for its hash until it meets an empty slot:
 *
 *     const table = rows.tableOf(hash);
 *     for (let slot = hash; ; slot++) {
 *       const row = table[slot & (table.length - 1)] - 1;
 *       if (row < 0) not there; if (it is the row) found
 *     }
 *
 * A large table is cut into 256 by the upper byte of the hash, so that only a small part is ever made anew at
 * once, in a fraction of a millisecond.
 */
const firstSlots = 16;
/** A single table of this size is cut. */
const singleSlotsMax = 8192;
const parts = 256;

export class RowTable {
  private readonly hashOf: (row: number) => number;
  /** Row + 1; 0 is empty. */
  private tables: Int32Array[] = [new Int32Array(firstSlots)];
  private counts: number[] = [0];
  /** The part of a hash is `(hash >>> 24) & partMask`. */
  private partMask = 0;

  /** `hashOf` is asked for rows that are in the table; hashes are unsigned 32-bit numbers. */
  constructor(hashOf: (row: number) => number) {
    this.hashOf = hashOf;
  }

  get bytes(): number {
    return this.tables.reduce((sum, table) => sum + table.byteLength, 0);
  }

  clear(): void {
    this.begin(1, firstSlots);
  }

  private begin(count: number, slots: number): void {
    this.tables = Array.from({ length: count }, () => new Int32Array(slots));
    this.counts = this.tables.map(() => 0);
    this.partMask = count - 1;
  }

  /** Makes an empty table large enough for so many rows, so that it need not grow step by step. */
  expect(rows: number): void {
    if (rows >= singleSlotsMax)
      this.begin(parts, 2 ** Math.ceil(Math.log2((rows * 4) / 3 / parts)));
  }

  tableOf(hash: number): Int32Array {
    return this.tables[(hash >>> 24) & this.partMask]!;
  }

  /** The row is not in the table yet. */
  add(row: number, hash: number): void {
    const part = (hash >>> 24) & this.partMask;
    const table = this.tables[part]!;
    const mask = table.length - 1;
    let slot = hash & mask;
    while (table[slot] !== 0) slot = (slot + 1) & mask;
    table[slot] = row + 1;
    if (++this.counts[part]! * 4 > table.length * 3) this.grow(part, table);
  }

  private grow(part: number, old: Int32Array): void {
    if (this.partMask === 0 && old.length >= singleSlotsMax)
      this.begin(parts, (singleSlotsMax / parts) * 2);
    else {
      this.tables[part] = new Int32Array(old.length * 2);
      this.counts[part] = 0;
    }
    for (const one of old) if (one !== 0) this.add(one - 1, this.hashOf(one - 1));
  }

  /** Takes a row that is in the table out, and closes the gap so that no search ends early. */
  remove(row: number, hash: number): void {
    const part = (hash >>> 24) & this.partMask;
    const table = this.tables[part]!;
    const mask = table.length - 1;
    let gap = hash & mask;
    while (table[gap] !== row + 1) gap = (gap + 1) & mask;
    for (let slot = (gap + 1) & mask; table[slot] !== 0; slot = (slot + 1) & mask) {
      const home = this.hashOf(table[slot]! - 1) & mask;
      // Whoever lies at home between the gap and here must stay.
      if (((slot - home) & mask) < ((slot - gap) & mask)) continue;
      table[gap] = table[slot]!;
      gap = slot;
    }
    table[gap] = 0;
    this.counts[part]!--;
  }
}

/** Mixes all bits into all bits; unsigned. */
export function mixHash(value: number): number {
  let hash = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
