import { copyToMemory, giveBackMemory, isReusedMemory } from '../base/reused-memory.ts';

/** Bytes that arrive in pieces and are taken in others. A piece is copied only when what is taken spans two. */
export class ByteQueue {
  private parts: Buffer[] = [];
  private size = 0;
  /** Its memory from the pool. It takes some only after a `pushCopy`. */
  private owned: Buffer[] | undefined = undefined;

  get length(): number {
    return this.size;
  }

  push(bytes: Buffer): void {
    if (bytes.length === 0) return;
    this.parts.push(bytes);
    this.size += bytes.length;
  }

  /** For a caller that calls `release` from time to time. */
  pushCopy(bytes: Buffer): void {
    this.owned ??= [];
    this.push(this.join([bytes]));
  }

  private join(parts: readonly Buffer[]): Buffer {
    if (this.owned === undefined) return Buffer.concat(parts);
    const joined = copyToMemory(parts);
    if (isReusedMemory(joined)) this.owned.push(joined);
    return joined;
  }

  /** Nothing that was taken so far is read any more. `derived` was made of it, and is released too unless it is still in the queue. */
  release(derived: Buffer): void {
    const isQueued = (one: Buffer): boolean =>
      this.parts.some(({ buffer }) => buffer === one.buffer);
    const { owned = [] } = this;
    for (const one of [derived, ...owned]) if (!isQueued(one)) giveBackMemory(one);
    this.owned = owned.filter(isQueued);
  }

  /** The next `length` bytes, which stay; there must be as many. */
  peek(length: number): Buffer {
    const first = this.parts[0];
    if (first === undefined || first.length < length) {
      const joined = this.join(this.parts);
      this.parts = joined.length > 0 ? [joined] : [];
      return joined.subarray(0, length);
    }
    return first.subarray(0, length);
  }

  /** The next `length` bytes, which go; there must be as many. */
  take(length: number): Buffer {
    const bytes = this.peek(length);
    this.skip(length);
    return bytes;
  }

  skip(length: number): void {
    const first = this.parts[0];
    if (first === undefined) return;
    this.size -= length;
    if (first.length > length) this.parts[0] = first.subarray(length);
    else this.parts.shift();
  }

  /** At most `length` bytes, in one piece as it came. */
  takeSome(length: number): Buffer {
    return this.take(Math.min(length, this.parts[0]?.length ?? 0));
  }
}
