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

export class ByteSlots {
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
    const chunk = this.chunk(position);
    let at = this.offset(position);
    chunk[at - 2] = length & 0xff;
    chunk[at - 1] = length >>> 8;
    for (let i = start; i < end; i++) chunk[at++] = from[i]!;
    return position;
  }

  release(position: number): void {
    const units = (this.length(position) + 2 + unitBytes - 1) >>> 3;
    this.chunk(position).writeUInt32LE(this.free.get(units) ?? none, this.offset(position) - 2);
    this.free.set(units, position);
  }

  clear(): void {
    this.chunks.length = 0;
    this.taken = chunkUnits;
    this.free.clear();
  }

  /** The memory that holds the bytes, from `offset` on, `length` many. */
  chunk(position: number): Buffer {
    return this.chunks[position >>> chunkBits]!;
  }

  offset(position: number): number {
    return (position & chunkMask) * unitBytes + 2;
  }

  length(position: number): number {
    const chunk = this.chunk(position);
    const at = (position & chunkMask) * unitBytes;
    return chunk[at]! | (chunk[at + 1]! << 8);
  }

  equals(position: number, other: Buffer, start: number, end: number): boolean {
    const length = end - start;
    if (this.length(position) !== length) return false;
    const chunk = this.chunk(position);
    const at = this.offset(position);
    // Subjects differ in their ends rather than in their beginnings.
    for (let i = length - 1; i >= 0; i--) if (chunk[at + i] !== other[start + i]) return false;
    return true;
  }

  private take(units: number): number {
    const free = this.free.get(units);
    if (free !== undefined) {
      const next = this.chunk(free).readUInt32LE(this.offset(free) - 2);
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
