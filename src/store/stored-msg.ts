const noBytes = Buffer.alloc(0);

/**
 * One stored message as offsets into the memory that holds it. A reader owns one of these and reuses it
 * for every read, so that reading allocates nothing. The slices live until the next call of the store or
 * the end of the turn, whichever comes first: who keeps bytes copies them.
 */
export class StoredMsg {
  buffer: Buffer = noBytes;
  sequence = 0;
  /** The time it was stored: nanoseconds since 1970 as two unsigned 32-bit halves (base/nanos.ts). */
  timeHi = 0;
  timeLo = 0;
  subjectStart = 0;
  subjectEnd = 0;
  /** headerStart === headerEnd: no header block. */
  headerStart = 0;
  headerEnd = 0;
  payloadStart = 0;
  payloadEnd = 0;
  /** The payload is in a bucket, and the bytes in its place are not it. Only `headsOf` returns such messages. */
  isStub = false;

  /** latin1 of its bytes. */
  subject(): string {
    return this.buffer.latin1Slice(this.subjectStart, this.subjectEnd);
  }

  /** A view of the header block, `NATS/1.0` to the empty line; undefined without one. */
  header(): Buffer | undefined {
    if (this.headerEnd === this.headerStart) return undefined;
    return this.buffer.subarray(this.headerStart, this.headerEnd);
  }

  /** A view. */
  payload(): Buffer {
    return this.buffer.subarray(this.payloadStart, this.payloadEnd);
  }

  get headerSize(): number {
    return this.headerEnd - this.headerStart;
  }

  get payloadSize(): number {
    return this.payloadEnd - this.payloadStart;
  }
}
