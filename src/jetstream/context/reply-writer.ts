/**
 * Hot: sends acknowledgements and other small messages of streams: a line is made in a buffer that is used
 * again and again, and delivered as if it had arrived. Budget: one copy, no allocation. Guarded by the bench
 * rows of JetStream publishing.
 */

import type { Account } from '../../account/account.ts';
import { copyShort } from '../../deliver/copy.ts';
import type { Deliverer } from '../../deliver/deliver.ts';
import { writeDecimal } from '../../deliver/numbered-reply.ts';
import { isValidLiteralSubjectBytes } from '../../subject/validate.ts';
import { InboundMsg } from '../../wire/inbound-msg.ts';
import { OwnWrites, ownReplyByte } from './own-writes.ts';

/** Room for a number or sizes, line ends and the slack of short copies. */
const lineSlack = 64;

/** Bytes to copy from, with what short copies read beyond their end. */
export class Piece {
  readonly view: DataView;
  readonly length: number;

  constructor(text: string) {
    const bytes = Buffer.from(text, 'utf8');
    this.length = bytes.length;
    const padded = Buffer.concat([bytes, Buffer.alloc(8)]);
    this.view = new DataView(padded.buffer, padded.byteOffset, padded.length);
  }
}

const space = 0x20;
const lineEnd = 0x0d0a;

/** The body always begins at `bodyAt`, and the line ends before it. So acknowledgements find their beginning in place. */
export class ReplyWriter {
  readonly ownWrites = new OwnWrites();
  private readonly deliverer: Deliverer;
  private readonly account: Account;
  private readonly msg = new InboundMsg();
  private bodyAt = 0;
  /** What the body begins with. */
  private prefix: Piece | undefined = undefined;

  constructor(deliverer: Deliverer, account: Account) {
    this.deliverer = deliverer;
    this.account = account;
  }

  /** Sends `prefix`, the number and `tail` to the subject in `from[at, at + length)`. */
  sendNumbered(
    from: DataView,
    at: number,
    length: number,
    prefix: Piece,
    number: number,
    tail: Piece,
  ): void {
    const { msg } = this;
    const texts = prefix.length + tail.length;
    if (length + lineSlack > this.bodyAt || this.bodyAt + texts + lineSlack > msg.buffer.length)
      this.grow(length, texts);
    const { bodyAt } = this;
    if (prefix !== this.prefix) copyShort(msg.view, bodyAt, prefix.view, 0, prefix.length);
    this.prefix = prefix;
    const digitsEnd = writeDecimal(msg.buffer, bodyAt + prefix.length, number);
    copyShort(msg.view, digitsEnd, tail.view, 0, tail.length);
    this.deliver(from, at, length, -1, digitsEnd + tail.length - bodyAt);
  }

  /** Sends a body whose first `headerSize` bytes are a header block (-1: none). */
  send(from: DataView, at: number, length: number, body: Buffer, headerSize: number): void {
    this.grow(length, body.length);
    this.msg.buffer.set(body, this.bodyAt);
    this.deliver(from, at, length, headerSize, body.length);
  }

  private grow(subjectLength: number, size: number): void {
    const { msg } = this;
    this.prefix = undefined;
    this.bodyAt = Math.max(this.bodyAt, subjectLength + lineSlack);
    const needed = this.bodyAt + size + lineSlack;
    if (needed <= msg.buffer.length) return;
    msg.buffer = Buffer.allocUnsafeSlow(needed + size);
    msg.view = new DataView(msg.buffer.buffer);
  }

  /** Writes the line before the body, from its end. */
  private deliver(
    from: DataView,
    at: number,
    length: number,
    headerSize: number,
    size: number,
  ): void {
    const { msg, bodyAt } = this;
    const { buffer, view } = msg;
    const sizeStart = bodyAt - 2 - decimalLength(size);
    const sizesStart = headerSize < 0 ? sizeStart : sizeStart - 1 - decimalLength(headerSize);
    const start = sizesStart - 1 - length;
    // First, because it writes past its end.
    copyShort(view, start, from, at, length);
    buffer[sizesStart - 1] = space;
    buffer[sizeStart - 1] = space;
    if (headerSize >= 0) writeDecimal(buffer, sizesStart, headerSize);
    writeDecimal(buffer, sizeStart, size);
    view.setUint16(bodyAt - 2, lineEnd);
    view.setUint16(bodyAt + size, lineEnd);
    msg.subjectStart = start;
    msg.subjectEnd = sizesStart - 1;
    msg.replyStart = sizesStart;
    msg.replyEnd = sizesStart;
    msg.tailStart = sizesStart;
    msg.sizesStart = sizesStart;
    msg.sizesEnd = bodyAt - 2;
    msg.headerSize = headerSize;
    msg.size = size;
    msg.payloadStart = bodyAt;
    msg.end = bodyAt + size + 2;
    if (buffer[start] === ownReplyByte) this.respondToOwn();
    else if (isValidLiteralSubjectBytes(buffer, start, msg.subjectEnd))
      this.deliverer.deliverUncached(null, this.account, msg);
  }

  private respondToOwn(): void {
    const onResponse = this.ownWrites.take(this.msg.subject());
    const body = Buffer.from(this.msg.payload());
    if (onResponse !== undefined) this.deliverer.afterwards(() => onResponse(body));
  }
}

function decimalLength(size: number): number {
  let length = 1;
  for (let bound = 10; size >= bound; bound *= 10) length++;
  return length;
}
