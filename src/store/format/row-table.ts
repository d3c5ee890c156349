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

  /** `hashOf` is asked for rows that are in the table; hashes are unsigned 32-bit numbers. */
  constructor(hashOf: (row: number) => number) {
    this.hashOf = hashOf;
  }

  get bytes(): number {
    return this.tables.reduce((sum, table) => sum + table.byteLength, 0);
  }

  clear(): void {
    this.tables = [new Int32Array(firstSlots)];
    this.counts = [0];
  }

  /** Makes an empty table large enough for so many rows, so that it need not grow step by step. */
  expect(rows: number): void {
    if (rows < singleSlotsMax) return;
    const slots = 2 ** Math.ceil(Math.log2((rows * 4) / 3 / parts));
    this.tables = Array.from({ length: parts }, () => new Int32Array(slots));
    this.counts = this.tables.map(() => 0);
  }

  tableOf(hash: number): Int32Array {
    return this.tables[this.part(hash)]!;
  }

  private part(hash: number): number {
    return this.tables.length === 1 ? 0 : hash >>> 24;
  }

  /** The row is not in the table yet. */
  add(row: number, hash: number): void {
    let part = this.part(hash);
    const table = this.tables[part]!;
    if ((this.counts[part]! + 1) * 4 > table.length * 3) {
      if (this.tables.length === 1 && table.length >= singleSlotsMax) {
        this.cut(table);
        part = this.part(hash);
      } else this.grow(part);
    }
    this.counts[part]!++;
    place(this.tables[part]!, row, hash);
  }

  private grow(part: number): void {
    const old = this.tables[part]!;
    const table = new Int32Array(old.length * 2);
    this.tables[part] = table;
    for (const one of old) if (one !== 0) place(table, one - 1, this.hashOf(one - 1));
  }

  private cut(old: Int32Array): void {
    const slots = (singleSlotsMax / parts) * 2;
    this.tables = Array.from({ length: parts }, () => new Int32Array(slots));
    this.counts = this.tables.map(() => 0);
    for (const one of old) if (one !== 0) this.add(one - 1, this.hashOf(one - 1));
  }

  /** Takes a row that is in the table out, and closes the gap so that no search ends early. */
  remove(row: number, hash: number): void {
    const part = this.part(hash);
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

function place(table: Int32Array, row: number, hash: number): void {
  const mask = table.length - 1;
  let slot = hash & mask;
  while (table[slot] !== 0) slot = (slot + 1) & mask;
  table[slot] = row + 1;
}

/** Mixes all bits into all bits; unsigned. */
export function mixHash(value: number): number {
  let hash = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
