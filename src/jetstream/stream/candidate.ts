/** A message that asks to be stored, with what the checks found out about it. */
import type { BatchPlace } from '../../store/stream-store.ts';
import { HeaderScan } from './header-scan.ts';

export const emptyPayload = Buffer.alloc(0);

export class Candidate {
  /** latin1 of its bytes; after the stream's transform. */
  subject = '';
  /** Before it. */
  sentAs = '';
  reply = '';
  /** A complete block, ours to change. */
  header: Buffer | undefined;
  payload: Buffer = emptyPayload;
  /** From another stream or from the stream itself: it was judged before. */
  sourced = false;
  readonly scan: HeaderScan;

  // What follows is set by the checks.
  msgId = '';
  rollup: '' | 'sub' | 'all' = '';
  /** Seconds; 0: none, -1: never expires. */
  ttl = 0;
  /** The message is a schedule. */
  isSchedule = false;
  /** The increment of a counter; undefined: none. */
  increment: bigint | undefined;
  /** The value of the counter after this message. */
  counter: bigint | undefined;
  /** The sequence of the message that this one duplicates; 0: none. */
  duplicateOf = 0;
  /** Of an atomic or fast batch: `,"batch":…}` for its acknowledgement. */
  ackTail = '';
  batch: BatchPlace | undefined;

  /** With a scan that is shared, `rescan` before what is found there is used again. */
  constructor(scan = new HeaderScan()) {
    this.scan = scan;
  }

  use(subject: string, reply: string, header: Buffer | undefined, payload: Buffer): this {
    this.subject = subject;
    this.sentAs = subject;
    this.batch = undefined;
    this.reply = reply;
    this.payload = payload;
    this.sourced = false;
    this.msgId = '';
    this.rollup = '';
    this.ttl = 0;
    this.isSchedule = false;
    this.increment = undefined;
    this.counter = undefined;
    this.duplicateOf = 0;
    this.ackTail = '';
    this.setHeader(header);
    return this;
  }

  /** Another block; the scan follows. */
  setHeader(header: Buffer | undefined): void {
    this.header = header;
    if (header === undefined) this.scan.clear();
    else this.scan.scan(header, 0, header.length);
  }

  rescan(): void {
    this.setHeader(this.header);
  }

  get headerSize(): number {
    return this.header?.length ?? 0;
  }
}
