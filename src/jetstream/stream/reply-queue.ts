/**
 * Hot: what a stream must not send yet: acknowledgements, errors, republished messages. Each waits until a certain
 * sequence is on disk. They leave in the order in which they were queued. Budget: no object per entry. Guarded by the
 * bench rows of JetStream publishing.
 *
 * An entry is a few numbers in a ring, and its subject and body in one buffer with those of the other entries.
 * Positions in that buffer count from the first entry ever: `base` is the position of the buffer's first byte.
 *
 * The queue is limited by what is staged in the store, plus errors; ingest.ts refuses messages above its limits.
 */
import { copyShort } from '../../deliver/copy.ts';
import { Piece, type ReplyWriter } from '../context/reply-writer.ts';

export const replyKinds = {
  /** PubAck: the cached beginning, the sequence, `}`. */
  ack: 0,
  /** PubAck of a duplicate. */
  duplicate: 1,
  /** PubAck with the body behind the sequence. */
  ackWith: 2,
  /** The body as it is: an error. */
  error: 3,
  /** A message that nobody waits for when the commit fails: republish. */
  message: 4,
} as const;
export type ReplyKind = (typeof replyKinds)[keyof typeof replyKinds];

const closing = new Piece('}');
const closingDuplicate = new Piece(',"duplicate": true}');
/** Small: most streams are idle, or followers. */
const firstSlots = 8;
const minimumBytes = 256;
/** Short copies write past their end. */
const slack = 8;

function viewOf(bytes: Buffer): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

export class ReplyQueue {
  /** `{"stream":"S","seq":` */
  prefix = new Piece('');
  private head = 0;
  private tail = 0;
  private mask = firstSlots - 1;
  private kinds = new Uint8Array(firstSlots);
  /** The sequence that must be durable first. */
  private waits = new Float64Array(firstSlots);
  private sequences = new Float64Array(firstSlots);
  private positions = new Float64Array(firstSlots);
  private subjectLengths = new Uint32Array(firstSlots);
  private bodyLengths = new Uint32Array(firstSlots);
  private headerSizes = new Int32Array(firstSlots);
  private bytes: Buffer = Buffer.allocUnsafeSlow(minimumBytes);
  private view: DataView = viewOf(this.bytes);
  private base = 0;
  private end = 0;

  get length(): number {
    return this.tail - this.head;
  }

  /** Queues an acknowledgement to the subject in `from[start, end)`, behind which lie 3 bytes more. */
  ack(
    kind: ReplyKind,
    waitFor: number,
    sequence: number,
    from: DataView,
    start: number,
    end: number,
  ): void {
    const length = end - start;
    const at = this.push(kind, waitFor, length);
    this.sequences[at] = sequence;
    this.subjectLengths[at] = length;
    this.bodyLengths[at] = 0;
    const to = this.end - length - this.base;
    copyShort(this.view, to, from, start, length);
  }

  /** `subject` is latin1 of its bytes. The first `headerSize` bytes of the body are a header block; -1: none. */
  message(
    kind: ReplyKind,
    waitFor: number,
    sequence: number,
    subject: string,
    body: Buffer,
    headerSize = -1,
  ): void {
    const at = this.push(kind, waitFor, subject.length + body.length);
    this.sequences[at] = sequence;
    this.subjectLengths[at] = subject.length;
    this.bodyLengths[at] = body.length;
    this.headerSizes[at] = headerSize;
    const to = this.positions[at]! - this.base;
    this.bytes.latin1Write(subject, to);
    this.bytes.set(body, to + subject.length);
  }

  /** Sends what waits for nothing above `through`. */
  flush(through: number, writer: ReplyWriter): void {
    while (this.head < this.tail) {
      const at = this.head & this.mask;
      if (this.waits[at]! > through) break;
      this.head++;
      this.send(at, writer);
    }
    if (this.head === this.tail) this.forgetBytes();
  }

  /** What waits for more than `through` gets the error instead. */
  fail(through: number, body: Buffer, writer: ReplyWriter): void {
    for (let left = this.length; left > 0; left--) {
      const at = this.head++ & this.mask;
      const kind = this.kinds[at]!;
      if (this.waits[at]! <= through) this.send(at, writer);
      else if (kind !== replyKinds.message) this.sendInstead(at, body, writer);
    }
    if (this.head === this.tail) this.forgetBytes();
  }

  /** Drops everything: the stream ends. */
  clear(): void {
    this.head = this.tail;
    this.forgetBytes();
  }

  private send(at: number, writer: ReplyWriter): void {
    const { bytes, view, prefix } = this;
    const start = this.positions[at]! - this.base;
    const length = this.subjectLengths[at]!;
    const sequence = this.sequences[at]!;
    const bodyAt = start + length;
    const bodyLength = this.bodyLengths[at]!;
    switch (this.kinds[at]) {
      case replyKinds.ack:
        writer.sendNumbered(view, start, length, prefix, sequence, closing);
        break;
      case replyKinds.duplicate:
        writer.sendNumbered(view, start, length, prefix, sequence, closingDuplicate);
        break;
      case replyKinds.ackWith: {
        const tail = new Piece(bytes.toString('utf8', bodyAt, bodyAt + bodyLength));
        writer.sendNumbered(view, start, length, prefix, sequence, tail);
        break;
      }
      default:
        writer.send(
          view,
          start,
          length,
          bytes.subarray(bodyAt, bodyAt + bodyLength),
          this.headerSizes[at]!,
        );
    }
  }

  private sendInstead(at: number, body: Buffer, writer: ReplyWriter): void {
    const start = this.positions[at]! - this.base;
    writer.send(this.view, start, this.subjectLengths[at]!, body, -1);
  }

  /** Takes the next slot and room for its bytes, which end at `end`. */
  private push(kind: ReplyKind, waitFor: number, byteLength: number): number {
    if (this.tail - this.head > this.mask) this.grow();
    if (this.end + byteLength - this.base + slack > this.bytes.length) this.makeRoom(byteLength);
    const at = this.tail++ & this.mask;
    this.kinds[at] = kind;
    this.waits[at] = waitFor;
    this.positions[at] = this.end;
    this.end += byteLength;
    return at;
  }

  /** Moves what is still needed to the front, into a larger buffer if it fills more than half. */
  private makeRoom(byteLength: number): void {
    const first = this.head < this.tail ? this.positions[this.head & this.mask]! : this.end;
    const used = this.end - first;
    const need = used + byteLength + slack;
    const from = this.bytes;
    if (need * 2 > from.length) this.setBytes(need * 2);
    from.copy(this.bytes, 0, first - this.base, this.end - this.base);
    this.base = first;
  }

  private setBytes(size: number): void {
    this.bytes = Buffer.allocUnsafeSlow(size);
    this.view = viewOf(this.bytes);
  }

  private forgetBytes(): void {
    this.base = this.end;
    if (this.bytes.length > keptBytes) this.setBytes(minimumBytes);
  }

  private grow(): void {
    const size = (this.mask + 1) * 2;
    this.kinds = this.moved(this.kinds, new Uint8Array(size));
    this.waits = this.moved(this.waits, new Float64Array(size));
    this.sequences = this.moved(this.sequences, new Float64Array(size));
    this.positions = this.moved(this.positions, new Float64Array(size));
    this.subjectLengths = this.moved(this.subjectLengths, new Uint32Array(size));
    this.bodyLengths = this.moved(this.bodyLengths, new Uint32Array(size));
    this.headerSizes = this.moved(this.headerSizes, new Int32Array(size));
    this.mask = size - 1;
  }

  private moved<T extends { [index: number]: number }>(old: T, grown: T): T {
    const mask = (this.mask + 1) * 2 - 1;
    for (let n = this.head; n < this.tail; n++) grown[n & mask] = old[n & this.mask]!;
    return grown;
  }
}

/** A larger buffer is given back when the queue runs empty. */
const keptBytes = 1024 * 1024;
