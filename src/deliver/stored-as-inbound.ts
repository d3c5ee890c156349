/**
 * Hot: a stored message as if it had just arrived, for receivers on other servers and in queue groups. Budget: one
 * copy, no allocation. It is what `buildMsg` makes, in memory that is reused as that of a read is.
 */

import type { StoredMsg } from '../store/stored-msg.ts';
import { InboundMsg } from '../wire/inbound-msg.ts';
import { type CopySource, copyShort } from './copy.ts';
import { type NumberedReply, writeDecimal } from './numbered-reply.ts';

const bytesMax = 4096;
/** Blanks, sizes, line ends, and what short copies read past the end. */
const slack = 64;
const lineEnd = 0x0d0a;

export class StoredAsInbound {
  private readonly msg = new InboundMsg();
  private to = '';

  constructor() {
    this.msg.buffer = Buffer.alloc(bytesMax);
    this.msg.view = new DataView(this.msg.buffer.buffer, this.msg.buffer.byteOffset, bytesMax);
    this.msg.tailStart = -1;
  }

  /** Valid until the next call. Undefined: it is too large. */
  of(
    to: string,
    stored: StoredMsg,
    reply: string | NumberedReply,
    source: CopySource,
  ): InboundMsg | undefined {
    const { msg } = this;
    const { buffer, view } = msg;
    const { headerSize, subjectStart, payloadEnd } = stored;
    const replySize = typeof reply === 'string' ? reply.length : reply.size;
    if (to.length + payloadEnd - subjectStart + replySize + slack > bytesMax) return undefined;
    if (to !== this.to) msg.toEnd = buffer.latin1Write(to, 0);
    this.to = to;
    source.use(stored.buffer);
    msg.subjectStart = msg.toEnd;
    let at = source.copy(buffer, view, msg.toEnd, subjectStart, stored.subjectEnd);
    msg.subjectEnd = at;
    buffer[at++] = 0x20;
    msg.replyStart = at;
    if (typeof reply === 'string') at += buffer.latin1Write(reply, at);
    else {
      copyShort(view, at, reply.view, 0, replySize);
      at += replySize;
    }
    msg.replyEnd = at;
    if (replySize > 0) buffer[at++] = 0x20;
    msg.sizesStart = at;
    if (headerSize > 0) {
      at = writeDecimal(buffer, at, headerSize);
      buffer[at++] = 0x20;
    }
    msg.headerSize = headerSize > 0 ? headerSize : -1;
    msg.size = headerSize + stored.payloadSize;
    msg.sizesEnd = writeDecimal(buffer, at, msg.size);
    view.setUint16(msg.sizesEnd, lineEnd);
    msg.payloadStart = msg.sizesEnd + 2;
    at = source.copy(buffer, view, msg.payloadStart, payloadEnd - msg.size, payloadEnd);
    view.setUint16(at, lineEnd);
    msg.end = at + 2;
    return msg;
  }
}
