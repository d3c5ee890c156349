/**
 * Hot: the published message that is being processed, as offsets into the buffer it arrived in.
 * One record is reused for every message (run to completion: nobody keeps it), so that the parser
 * allocates nothing. All slices are dead when the handler returns.
 */
import { takeMemory } from '../base/reused-memory.ts';

// Shared, because each message that the server itself publishes has a record of its own.
const noBytes = Buffer.alloc(0);
const noView = new DataView(new ArrayBuffer(0));

/** Node's constructor of Buffers over existing memory, which `subarray` calls after it has clamped both ends. */
const BufferView = Reflect.get(Buffer, Symbol.species) as new (
  memory: ArrayBufferLike,
  offset: number,
  length: number,
) => Buffer;

/** Messages in a row are mostly for the same groups, so the last ones are not parsed again. */
let lastChosen = { text: '', names: new Set<string>() };

export class InboundMsg {
  buffer: Buffer = noBytes;
  view: DataView = noView;
  /** Where `buffer` lies in the arena, -1 outside. */
  base = -1;
  /** `buffer` was made for this one message: the first who asks may keep it. */
  isSpare = false;
  subjectStart = 0;
  subjectEnd = 0;
  /** replyStart === replyEnd: no reply subject. */
  replyStart = 0;
  replyEnd = 0;
  /** Bytes of the header block, -1 for PUB. */
  headerSize = -1;
  /** Header and payload, without the final CRLF. */
  size = 0;
  /** The size arguments as they were written: `5`, or for HPUB `12 17`. */
  sizesStart = 0;
  sizesEnd = 0;
  /**
   * Where the run begins that a MSG line shares with this line: everything after the subject's
   * single space up to the final CRLF; -1 when the line was not canonical.
   */
  tailStart = -1;
  payloadStart = 0;
  /** Behind the final CRLF. */
  end = 0;
  /** Where the bytes end that had arrived with the control line of an HPUB. */
  arrivedEnd = 0;
  /**
   * Where it is to go when that is not its subject: deliveries of JetStream's consumers go to an
   * inbox and show the subject that was stored. Empty: to its subject.
   */
  toStart = 0;
  toEnd = 0;
  /** From another server: the queue groups that get it, with blanks between; empty for none. */
  queuesStart = 0;
  queuesEnd = 0;
  /**
   * Bytes before the reply subject that lead the answer back to another cluster (deliver/reply-way.ts);
   * other servers get to see them, clients do not.
   */
  replyWay = 0;

  /** Of a message made anew on its way from another server: those groups; empty: whichever want it. */
  queueNames: readonly string[] | null = null;

  /** Of subject, reply subject and destination together. */
  get subjectBytes(): number {
    return (
      this.subjectEnd -
      this.subjectStart +
      this.replyEnd -
      this.replyStart +
      this.toEnd -
      this.toStart
    );
  }

  subject(): string {
    return this.buffer.latin1Slice(this.subjectStart, this.subjectEnd);
  }

  reply(): string {
    return this.buffer.latin1Slice(this.replyStart, this.replyEnd);
  }

  /** The reply subject as other servers get to see it. */
  wholeReply(): string {
    return this.buffer.latin1Slice(this.replyStart - this.replyWay, this.replyEnd);
  }

  /** The header block, undefined without one. A view: it lives as long as the message. */
  header(): Buffer | undefined {
    if (this.headerSize <= 0) return undefined;
    const { buffer } = this;
    return new BufferView(buffer.buffer, buffer.byteOffset + this.payloadStart, this.headerSize);
  }

  /** The payload behind the header. A view: it lives as long as the message. */
  payload(): Buffer {
    const start = this.payloadStart + Math.max(0, this.headerSize);
    return new BufferView(this.buffer.buffer, this.buffer.byteOffset + start, this.end - 2 - start);
  }

  /** The payload as latin1. */
  payloadText(): string {
    return this.buffer.latin1Slice(this.payloadStart + Math.max(0, this.headerSize), this.end - 2);
  }

  /** The payload, for who reads it after the delivery. */
  keptPayload(): Buffer {
    if (this.isSpare) {
      this.isSpare = false;
      return this.payload();
    }
    if (this.size === 0) return noBytes;
    const { buffer, byteOffset } = this.view;
    const start = this.payloadStart + Math.max(0, this.headerSize);
    const kept = takeMemory(this.end - 2 - start);
    kept.set(new Uint8Array(buffer, byteOffset + start, kept.length));
    return kept;
  }

  /** The subject that decides who gets it. */
  destination(): string {
    if (this.toEnd === this.toStart) return this.subject();
    return this.buffer.latin1Slice(this.toStart, this.toEnd);
  }

  /** The queue groups that another server chose for it. Undefined: it is for every group that wants it. */
  chosenQueues(): ReadonlySet<string> | undefined {
    const { queueNames } = this;
    if (queueNames !== null) return queueNames.length === 0 ? undefined : new Set(queueNames);
    const text = this.buffer.latin1Slice(this.queuesStart, this.queuesEnd);
    if (text !== lastChosen.text) lastChosen = { text, names: new Set(this.queues()) };
    return lastChosen.names;
  }

  /** The groups that another server chose. */
  queues(): string[] {
    if (this.queuesEnd === this.queuesStart) return [];
    const text = this.buffer.latin1Slice(this.queuesStart, this.queuesEnd);
    return text.split(/[ \t]+/).filter((name) => name !== '');
  }

  get hasReply(): boolean {
    return this.replyEnd > this.replyStart;
  }
}
