/**
 * Hot: a queue of frames in shared memory, with one writing and one reading thread. Measured by the bench with `--io-workers`.
 *
 * A frame is a header of two words (type and length; an id) and its bytes, padded to a multiple of eight. It never wraps around the
 * end of the memory: the writer skips the rest instead. Positions count bytes since the start, modulo 2^32.
 *
 * Nobody polls. A reader that has nothing to do sets a flag and then looks once more, and so does a writer that has no space. The
 * other side moves its position first and then clears the flag; if it was set, it must wake its partner. So no wake-up is lost.
 */

/** Indexes of the shared words. Each has a cache line of its own. */
const word = { written: 0, read: 16, readerSleeps: 32, writerWaits: 48 } as const;
const controlBytes = 256;
const headerBytes = 8;
/** The type of a header that says "continue at the start". */
const skip = 0;

/** `capacity` is a power of two. A frame may fill at most half of it. */
export function createRing(capacity: number): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(controlBytes + capacity);
  new Int32Array(memory)[word.readerSleeps] = 1;
  return memory;
}

/** A longer frame might not fit even into an empty ring, because frames do not wrap. */
export const frameBytesMaxOf = (capacity: number): number => capacity / 2 - headerBytes;

const sizeOf = (length: number): number => (headerBytes + length + 7) & ~7;

/** Copies from or to shared memory. `copy` and `set` go byte by byte there unless both ends are aligned alike; `fill` does not, but a call costs as much as a short loop. */
export function copyShared(to: Buffer, at: number, from: Buffer, start: number, end: number): void {
  const length = end - start;
  if (length > 256)
    to.fill(new Uint8Array(from.buffer, from.byteOffset + start, length), at, at + length);
  else for (let i = 0; i < length; i++) to[at + i] = from[start + i]!;
}

export class RingWriter {
  private readonly control: Int32Array;
  private readonly words: Int32Array;
  private readonly bytes: Buffer;
  private position = 0;

  constructor(memory: SharedArrayBuffer) {
    this.control = new Int32Array(memory, 0, controlBytes / 4);
    this.words = new Int32Array(memory, controlBytes);
    this.bytes = Buffer.from(memory, controlBytes);
  }

  /** `type` is 1 to 255. False: there is no space now, and nothing was written. */
  write(type: number, id: number, source: Buffer, start: number, end: number): boolean {
    const { bytes, words, control } = this;
    const size = sizeOf(end - start);
    let at = this.position & (bytes.length - 1);
    const skipped = at + size > bytes.length ? bytes.length - at : 0;
    const used = (this.position - Atomics.load(control, word.read)) | 0;
    if (used + skipped + size > bytes.length) return false;
    if (skipped > 0) {
      words[at >> 2] = skip;
      at = 0;
    }
    words[at >> 2] = ((end - start) << 8) | type;
    words[(at >> 2) + 1] = id;
    copyShared(bytes, at + headerBytes, source, start, end);
    this.position = (this.position + skipped + size) | 0;
    Atomics.store(control, word.written, this.position);
    return true;
  }

  /** Asks to be woken when there is space. The caller must try to write once more afterwards. */
  wait(): void {
    Atomics.store(this.control, word.writerWaits, 1);
  }

  /** True: the reader was asleep, and the caller must wake it. */
  takeSleeper(): boolean {
    return Atomics.exchange(this.control, word.readerSleeps, 0) === 1;
  }
}

export class RingReader {
  readonly bytes: Buffer;
  /** The frame that `next` has found. Its bytes are valid until `release`. */
  type = 0;
  id = 0;
  start = 0;
  end = 0;
  private readonly control: Int32Array;
  private readonly words: Int32Array;
  private position = 0;
  private limit = 0;

  constructor(memory: SharedArrayBuffer) {
    this.control = new Int32Array(memory, 0, controlBytes / 4);
    this.words = new Int32Array(memory, controlBytes);
    this.bytes = Buffer.from(memory, controlBytes);
  }

  /** Makes all frames written so far available to `next`. False: there are none. */
  look(): boolean {
    this.limit = Atomics.load(this.control, word.written);
    return this.limit !== this.position;
  }

  next(): boolean {
    if (this.position === this.limit) return false;
    const { bytes, words } = this;
    let at = this.position & (bytes.length - 1);
    if (words[at >> 2] === skip) {
      this.position = (this.position + bytes.length - at) | 0;
      at = 0;
    }
    const header = words[at >> 2]!;
    const length = header >>> 8;
    this.type = header & 0xff;
    this.id = words[(at >> 2) + 1]!;
    this.start = at + headerBytes;
    this.end = this.start + length;
    this.position = (this.position + sizeOf(length)) | 0;
    return true;
  }

  /** Frees the space of all frames found so far. True: the writer waits for space, and the caller must wake it. */
  release(): boolean {
    Atomics.store(this.control, word.read, this.position);
    return Atomics.exchange(this.control, word.writerWaits, 0) === 1;
  }

  /** Asks to be woken by the next frame. False: one has come already. */
  sleep(): boolean {
    Atomics.store(this.control, word.readerSleeps, 1);
    if (!this.look()) return true;
    Atomics.store(this.control, word.readerSleeps, 0);
    return false;
  }
}
