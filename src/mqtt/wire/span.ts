/** Hot: bytes that stay where they are. A span is filled again for each message, so nothing is allocated. */

import { copyShort, shortCopyMax } from '../../deliver/copy.ts';

/** A buffer with a view on the same bytes. */
export interface Bytes {
  readonly buffer: Buffer;
  readonly view: DataView;
}

/** What short copies read and write past their end. */
export const slack = 8;

export function allocateBytes(size: number): Bytes {
  const buffer = Buffer.allocUnsafe(size + slack);
  return { buffer, view: new DataView(buffer.buffer, buffer.byteOffset, buffer.length) };
}

export const noBytes = allocateBytes(0);

export class Span implements Bytes {
  buffer = noBytes.buffer;
  view = noBytes.view;
  start = 0;
  end = 0;

  /** A copy of bytes, or of their latin1 text. */
  static of(content: Buffer | string): Span {
    const bytes = allocateBytes(content.length);
    if (typeof content === 'string') bytes.buffer.latin1Write(content, 0);
    else bytes.buffer.set(content);
    return new Span().set(bytes, 0, content.length);
  }

  get length(): number {
    return this.end - this.start;
  }

  set(bytes: Bytes, start: number, end: number): this {
    if (bytes.buffer !== this.buffer) {
      this.buffer = bytes.buffer;
      this.view = bytes.view;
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
    if (end - start > shortCopyMax || end + 3 > this.buffer.length) {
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
