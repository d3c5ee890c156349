/**
 * The bytes of a simulated file. Zeros at the end take no memory: journals are filled with megabytes of them, and holding those
 * would keep the garbage collector busy for a quarter of a simulation.
 */
let zeros = Buffer.alloc(0);

/** A copy that must not be changed, because all copies of zeros share their memory. */
export function frozenCopy(bytes: Buffer): Buffer {
  if (bytes[0] !== 0) return Buffer.from(bytes);
  if (zeros.length < bytes.length) zeros = Buffer.alloc(bytes.length);
  const shared = zeros.subarray(0, bytes.length);
  return shared.equals(bytes) ? shared : Buffer.from(bytes);
}

export class SimBytes {
  length = 0;
  /** It may be shorter or longer than the file. The difference consists of zeros. */
  private stored: Buffer = Buffer.alloc(0);

  /** Fills `into` as far as the file goes, and returns the number of bytes. */
  read(at: number, into: Uint8Array): number {
    const count = Math.max(0, Math.min(into.length, this.length - at));
    const part = this.stored.subarray(at, at + count);
    into.set(part);
    into.fill(0, part.length, count);
    return count;
  }

  write(at: number, bytes: Buffer): void {
    const end = at + bytes.length;
    this.length = Math.max(this.length, end);
    if (bytes.buffer === zeros.buffer) this.stored.subarray(at, end).fill(0);
    else this.storedUpTo(end).set(bytes, at);
  }

  resize(length: number): void {
    this.stored.subarray(length, this.length).fill(0);
    this.length = length;
  }

  flipBit(bit: number): void {
    const at = bit >> 3;
    if (at < this.length) this.storedUpTo(at + 1)[at]! ^= 1 << (bit & 7);
  }

  copyFrom({ stored, length }: SimBytes): void {
    this.stored = Buffer.from(stored.subarray(0, length));
    this.length = length;
  }

  private storedUpTo(end: number): Buffer {
    const { stored } = this;
    if (end > stored.length) {
      this.stored = Buffer.alloc(Math.max(end, 2 * stored.length));
      this.stored.set(stored);
    }
    return this.stored;
  }
}
