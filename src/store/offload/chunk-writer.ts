/** Collects records in chunks. A chunk ends with the record that makes it reach a size. */
import { type RecordMemory, viewOf } from '../file/record.ts';

const empty = Buffer.alloc(0);

export class ChunkWriter implements RecordMemory {
  buffer: Buffer = empty;
  view = viewOf(empty);
  private used = 0;
  private readonly chunkBytes: number;
  private readonly onChunk: (chunk: Buffer) => void;

  constructor(chunkBytes: number, onChunk: (chunk: Buffer) => void) {
    this.chunkBytes = chunkBytes;
    this.onChunk = onChunk;
  }

  /** Returns where in `buffer` the caller has to write the next record. */
  reserve(length: number): number {
    if (this.used >= this.chunkBytes) this.flush();
    const at = this.used;
    this.used += length;
    if (this.used > this.buffer.length) {
      const grown = Buffer.allocUnsafeSlow(
        Math.max(this.used, this.chunkBytes + (this.chunkBytes >> 4)),
      );
      this.buffer.copy(grown, 0, 0, at);
      this.buffer = grown;
      this.view = viewOf(grown);
    }
    return at;
  }

  /** Adds a record, and returns where it begins. */
  copy(from: Buffer, start: number, length: number): number {
    const at = this.reserve(length);
    from.copy(this.buffer, at, start, start + length);
    return at;
  }

  flush(): void {
    if (this.used > 0) this.onChunk(this.buffer.subarray(0, this.used));
    this.buffer = empty;
    this.used = 0;
  }
}
