/**
 * Hot: short runs of bytes (subjects) in large chunks. A slot is a length of two bytes and the bytes, rounded up
 * to 8; its position, in units of 8 bytes, is all that a holder keeps. Freed slots wait in a list per size
 * for the next run of that size: nothing is ever moved, so positions stay and no pause comes.
 */

const unitBytes = 8;
const chunkBits = 17;
const chunkMask = (1 << chunkBits) - 1;
const chunkUnits = 1 << chunkBits;
const firstUnits = 128;
const none = 0xffffffff;
const noBytes = Buffer.alloc(0);

/** The bytes of a slot. They are valid until the next change. */
export interface Slot {
  readonly buffer: Buffer;
  readonly start: number;
  readonly length: number;
}

export class ByteSlots {
  private readonly slot = { buffer: noBytes as Buffer, start: 0, length: 0 };
  private readonly chunks: Buffer[] = [];
  /** Units taken of the last chunk. */
  private taken = chunkUnits;
  /** First free slot by its units. */
  private readonly free = new Map<number, number>();

  get bytes(): number {
    return this.chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  }

  /** Keeps a copy, of at most 65,535 bytes; returns its position. */
  store(from: Buffer, start: number, end: number): number {
    const length = end - start;
    const position = this.take((length + 2 + unitBytes - 1) >>> 3);
    let { buffer, start: at } = this.at(position);
    buffer[at - 2] = length & 0xff;
    buffer[at - 1] = length >>> 8;
    for (let i = start; i < end; i++) buffer[at++] = from[i]!;
    return position;
  }

  release(position: number): void {
    const { buffer, start, length } = this.at(position);
    const units = (length + 2 + unitBytes - 1) >>> 3;
    buffer.writeUInt32LE(this.free.get(units) ?? none, start - 2);
    this.free.set(units, position);
  }

  clear(): void {
    this.chunks.length = 0;
    this.slot.buffer = noBytes;
    this.taken = chunkUnits;
    this.free.clear();
  }

  /** It returns the same object each time. */
  at(position: number): Slot {
    const { slot } = this;
    const buffer = this.chunks[position >>> chunkBits]!;
    const at = (position & chunkMask) * unitBytes;
    slot.buffer = buffer;
    slot.start = at + 2;
    slot.length = buffer[at]! | (buffer[at + 1]! << 8);
    return slot;
  }

  equals(position: number, other: Buffer, start: number, end: number): boolean {
    const chunk = this.chunks[position >>> chunkBits]!;
    const at = (position & chunkMask) * unitBytes + 2;
    const length = end - start;
    if ((chunk[at - 2]! | (chunk[at - 1]! << 8)) !== length) return false;
    // Subjects differ in their ends rather than in their beginnings.
    for (let i = length - 1; i >= 0; i--) if (chunk[at + i] !== other[start + i]) return false;
    return true;
  }

  private take(units: number): number {
    const free = this.free.get(units);
    if (free !== undefined) {
      const { buffer, start } = this.at(free);
      const next = buffer.readUInt32LE(start - 2);
      if (next === none) this.free.delete(units);
      else this.free.set(units, next);
      return free;
    }
    const capacity = this.chunks.length === 1 ? this.chunks[0]!.length / unitBytes : chunkUnits;
    if (this.taken + units > capacity && !this.growFirst(units)) {
      const size = this.chunks.length === 0 ? Math.max(firstUnits, units) : chunkUnits;
      this.chunks.push(Buffer.allocUnsafeSlow(size * unitBytes));
      this.taken = 0;
    }
    const position = (this.chunks.length - 1) * chunkUnits + this.taken;
    this.taken += units;
    return position;
  }

  private growFirst(units: number): boolean {
    if (this.chunks.length !== 1 || this.taken + units > chunkUnits) return false;
    let size = this.chunks[0]!.length / unitBytes;
    while (size < this.taken + units) size = Math.min(size * 2, chunkUnits);
    const grown = Buffer.allocUnsafeSlow(size * unitBytes);
    this.chunks[0]!.copy(grown);
    this.chunks[0] = grown;
    return true;
  }
}
