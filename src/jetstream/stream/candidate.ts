/**
 * Hot: a message that asks to be stored, with what the checks found out about it. Its header and payload may lie in the read area, so
 * whoever keeps them makes a copy.
 */
import type { BatchPlace } from '../../store/stream-store.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { withoutStatus } from './header-edit.ts';
import { HeaderScan, headerBits, headers, statusFound } from './header-scan.ts';

export const emptyPayload = Buffer.alloc(0);

export class Candidate {
  /** latin1 of its bytes; after the stream's transform. */
  subject = '';
  /** Before it. */
  sentAs = '';
  /** The message that has the bytes of the reply subject, while it is being delivered. */
  replyIn: InboundMsg | undefined;
  private replyText = '';
  /** A complete block. */
  header: Buffer | undefined;
  headerSize = 0;
  payload: Buffer = emptyPayload;
  /** From another stream or from the stream itself: it was judged before. */
  sourced = false;
  /** It is known to fit into the account and the server (allowance.ts). */
  isCovered = false;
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
    this.replyIn = undefined;
    this.replyText = reply;
    this.payload = payload;
    this.sourced = false;
    this.isCovered = false;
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

  /** A message that is being delivered. Nothing is copied. */
  useInbound(subject: string, msg: InboundMsg): this {
    this.use(subject, '', msg.headerSize > 0 ? msg.header() : undefined, msg.payload());
    if (msg.replyEnd > msg.replyStart) this.replyIn = msg;
    const { found } = this.scan;
    if (found & statusFound) this.setHeader(withoutStatus(this.header!));
    if (found & headerBits.noAck && this.refusesAck) this.reply = '';
    return this;
  }

  /**
   * An MQTT device's header names the reply subject on which it must not be acknowledged (mqtt/inbound/device-rights.ts). An
   * import or a gateway may have replaced that subject. So if a client copies the header into another message, it has an
   * effect only in those two cases.
   */
  private get refusesAck(): boolean {
    return this.scan.text(headers.noAck) === this.reply || /^_G?R_\./.test(this.reply);
  }

  get reply(): string {
    return this.replyIn?.reply() ?? this.replyText;
  }

  set reply(subject: string) {
    this.replyIn = undefined;
    this.replyText = subject;
  }

  /** Another block; the scan follows. */
  setHeader(header: Buffer | undefined): void {
    this.header = header;
    this.headerSize = header?.length ?? 0;
    if (header === undefined) this.scan.clear();
    else this.scan.scan(header, 0, header.length);
  }

  rescan(): void {
    this.setHeader(this.header);
  }
}
