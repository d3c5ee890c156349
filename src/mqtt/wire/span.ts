/** Hot: bytes that stay where they are. A span is filled again for each message, so nothing is allocated. */

import { allocate, arenaCopy, arenaCopyMax, arenaSlack } from '../../base/arena.ts';
import { takeMemory } from '../../base/reused-memory.ts';
import { copyShort, shortCopyMax } from '../../deliver/copy.ts';

/** A buffer with a view on the same bytes. */
export interface Bytes {
  readonly buffer: Buffer;
  readonly view: DataView;
  /** Where the buffer lies in the arena, -1 outside. */
  readonly base: number;
}

/** What short copies read and write past their end. */
export const slack = arenaSlack;

const viewOf = (buffer: Buffer): DataView =>
  new DataView(buffer.buffer, buffer.byteOffset, buffer.length);
const noBuffer: Buffer = Buffer.alloc(slack);
const noView = viewOf(noBuffer);

export class Span implements Bytes {
  buffer = noBuffer;
  view = noView;
  base = -1;
  start = 0;
  end = 0;

  /** Empty, at the beginning of the buffer. */
  static over({ buffer, base = -1 }: { buffer: Buffer; base?: number }): Span {
    const span = new Span();
    span.buffer = buffer;
    span.view = viewOf(buffer);
    span.base = base;
    return span;
  }

  /** A copy of bytes, or of their latin1 text. */
  static of(content: Buffer | string): Span {
    const bytes = allocateBytes(content.length);
    if (typeof content === 'string') bytes.buffer.latin1Write(content, 0);
    else bytes.buffer.set(content);
    bytes.end = content.length;
    return bytes;
  }

  get length(): number {
    return this.end - this.start;
  }

  set(bytes: Bytes, start: number, end: number): this {
    if (bytes.buffer !== this.buffer) {
      this.buffer = bytes.buffer;
      this.view = bytes.view;
      this.base = bytes.base;
    }
    this.start = start;
    this.end = end;
    return this;
  }

  startsWith(prefix: string): boolean {
    if (this.length < prefix.length) return false;
    for (let i = 0; i < prefix.length; i++) {
      if (this.buffer[this.start + i] !== prefix.charCodeAt(i)) return false;
    }
    return true;
  }

  /** `to` needs `slack` behind the copy. Returns the position behind it. */
  copyTo(to: Bytes, at: number): number {
    const { start, end } = this;
    if (this.base >= 0 && to.base >= 0 && end - start <= arenaCopyMax) {
      arenaCopy(to.base + at, this.base + start, end - start);
    } else if (end - start > shortCopyMax || end + 3 > this.buffer.length) {
      this.buffer.copy(to.buffer, at, start, end);
    } else copyShort(to.view, at, this.view, start, end - start);
    return at + end - start;
  }

  /** The bytes as latin1. */
  text(): string {
    return this.buffer.latin1Slice(this.start, this.end);
  }

  /** Not a copy. */
  bytes(): Buffer {
    return this.buffer.subarray(this.start, this.end);
  }
}

export const noBytes = new Span();

export const allocateBytes = (size: number): Span =>
  Span.over({ buffer: Buffer.allocUnsafe(size + slack) });

/** Its owner passes its buffer to `giveBackMemory`. */
export const borrowBytes = (size: number): Span => Span.over({ buffer: takeMemory(size + slack) });

/** In the arena, where copies are fast; it is never given back. */
export const allocateLasting = (size: number): Span => Span.over(allocate(size + slack));
