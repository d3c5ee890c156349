/**
 * Hot: sends acknowledgements and other small messages of streams: a line is made in a buffer that is used
 * again and again, and delivered as if it had arrived. Budget: one copy, no allocation. Guarded by the bench
 * rows of JetStream publishing.
 */

import type { Account } from '../../account/account.ts';
import { copyShort, shortCopyMax } from '../../deliver/copy.ts';
import type { Deliverer } from '../../deliver/deliver.ts';
import { isValidLiteralSubjectBytes } from '../../subject/validate.ts';
import { InboundMsg } from '../../wire/inbound-msg.ts';
import { OwnWrites, ownReplyByte } from './own-writes.ts';

/** Room for sizes, line ends and the slack of short copies. */
const lineSlack = 64;

/** Bytes to copy from, with what short copies read beyond their end. */
export class Piece {
  readonly buffer: Buffer;
  readonly view: DataView;
  readonly length: number;

  constructor(text: string) {
    const bytes = Buffer.from(text, 'utf8');
    this.length = bytes.length;
    this.buffer = Buffer.concat([bytes, Buffer.alloc(8)]);
    this.view = new DataView(this.buffer.buffer, this.buffer.byteOffset, this.buffer.length);
  }
}
const space = 0x20;

export class ReplyWriter {
  readonly ownWrites = new OwnWrites();
  private readonly deliverer: Deliverer;
  private readonly account: Account;
  private readonly msg = new InboundMsg();
  private buffer: Buffer = Buffer.allocUnsafeSlow(256);

  constructor(deliverer: Deliverer, account: Account) {
    this.deliverer = deliverer;
    this.account = account;
    this.setBuffer();
  }

  private setBuffer(): void {
    const { msg, buffer } = this;
    msg.buffer = buffer;
    msg.view = new DataView(buffer.buffer, buffer.byteOffset, buffer.length);
  }

  /** Sends `prefix`, the number and `tail` to the subject in `from[at, at + length)`, which `view` shows as well. */
  sendNumbered(
    from: Buffer,
    view: DataView,
    at: number,
    length: number,
    prefix: Piece,
    number: number,
    tail: Piece,
  ): void {
    const size = prefix.length + decimalLength(number) + tail.length;
    let pos = this.begin(from, view, at, length, -1, size);
    const { buffer } = this;
    pos = this.copy(prefix.buffer, prefix.view, 0, prefix.length, pos);
    pos = writeDecimal(buffer, pos, number);
    pos = this.copy(tail.buffer, tail.view, 0, tail.length, pos);
    this.end(pos);
  }

  /** Sends the body in `from[bodyAt, …)`, whose first `headerSize` bytes are a header block (-1: none), to the subject. */
  send(
    from: Buffer,
    view: DataView,
    at: number,
    length: number,
    bodyAt: number,
    bodyLength: number,
    headerSize: number,
  ): void {
    const pos = this.begin(from, view, at, length, headerSize, bodyLength);
    this.end(this.copy(from, view, bodyAt, bodyLength, pos));
  }

  /** Writes everything up to the payload and returns where that begins. */
  private begin(
    from: Buffer,
    view: DataView,
    at: number,
    length: number,
    headerSize: number,
    size: number,
  ): number {
    const need = length + size + lineSlack;
    if (need > this.buffer.length) {
      this.buffer = Buffer.allocUnsafeSlow(need * 2);
      this.setBuffer();
    }
    const { buffer, msg } = this;
    let pos = this.copy(from, view, at, length, 0);
    msg.subjectEnd = pos;
    buffer[pos++] = space;
    msg.replyStart = pos;
    msg.replyEnd = pos;
    msg.tailStart = pos;
    msg.sizesStart = pos;
    if (headerSize >= 0) {
      pos = writeDecimal(buffer, pos, headerSize);
      buffer[pos++] = space;
    }
    pos = writeDecimal(buffer, pos, size);
    msg.sizesEnd = pos;
    buffer[pos++] = 0x0d;
    buffer[pos++] = 0x0a;
    msg.headerSize = headerSize;
    msg.size = size;
    msg.payloadStart = pos;
    return pos;
  }

  /** Returns the end. */
  private copy(from: Buffer, view: DataView, at: number, length: number, pos: number): number {
    if (length <= shortCopyMax) copyShort(this.msg.view, pos, view, at, length);
    else from.copy(this.buffer, pos, at, at + length);
    return pos + length;
  }

  private end(at: number): void {
    const { buffer, msg } = this;
    buffer[at] = 0x0d;
    buffer[at + 1] = 0x0a;
    msg.end = at + 2;
    if (buffer[0] === ownReplyByte) this.respondToOwn();
    else if (isValidLiteralSubjectBytes(buffer, 0, msg.subjectEnd))
      this.deliverer.deliverUncached(null, this.account, msg);
  }

  private respondToOwn(): void {
    const onResponse = this.ownWrites.take(this.msg.subject());
    const body = Buffer.from(this.msg.payload());
    if (onResponse !== undefined) this.deliverer.afterwards(() => onResponse(body));
  }
}

function decimalLength(number: number): number {
  let length = 1;
  if (number < intMax) for (let n = number | 0; n >= 10; n = (n / 10) | 0) length++;
  else for (let n = number; n >= 10; n = Math.floor(n / 10)) length++;
  return length;
}

/** Up to here integer arithmetic does. */
const intMax = 0x7fff_ffff;

/** Returns the end. */
function writeDecimal(buffer: Buffer, at: number, number: number): number {
  const end = at + decimalLength(number);
  let i = end - 1;
  let large = number;
  for (; large >= intMax; i--) {
    const next = Math.floor(large / 10);
    buffer[i] = 0x30 + (large - next * 10);
    large = next;
  }
  for (let rest = large | 0; i >= at; i--) {
    const next = (rest / 10) | 0;
    buffer[i] = 0x30 + (rest - next * 10);
    rest = next;
  }
  return end;
}
