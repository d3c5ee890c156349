/**
 * Hot: makes a NATS message as if it had arrived, in memory that is used again. Budget: one copy, no allocation.
 * Guarded by the bench rows of MQTT.
 */

import { giveBackMemory } from '../../base/reused-memory.ts';
import { writeDecimal } from '../../deliver/numbered-reply.ts';
import { InboundMsg } from '../../wire/inbound-msg.ts';
import { allocateLasting, borrowBytes, Span } from '../wire/span.ts';

/** Larger messages get memory from the pool. */
const keptBytes = 128 * 1024;
/** Blanks, numbers and line ends. */
const lineSlack = 64;
const space = 0x20;
const lineEnd = 0x0d0a;

export const nothing = new Span();

/** For each message: `begin`, the parts of the subject, `endSubject`, the parts of the reply subject, `end`. */
export class MsgWriter {
  private readonly msg = new InboundMsg();
  private readonly kept = allocateLasting(keptBytes);
  private at = 0;

  /** `size`: of subject, reply subject, header and payload together. */
  begin(size: number): this {
    const need = size + lineSlack;
    const { buffer, view, base } = need > keptBytes ? borrowBytes(need) : this.kept;
    if (buffer !== this.msg.buffer) {
      giveBackMemory(this.msg.buffer);
      this.msg.buffer = buffer;
      this.msg.view = view;
      this.msg.base = base;
    }
    this.at = 0;
    return this;
  }

  span(part: Span): this {
    this.at = part.copyTo(this.msg, this.at);
    return this;
  }

  text(part: string): this {
    if (part !== '') this.at += this.msg.buffer.latin1Write(part, this.at);
    return this;
  }

  number(part: number): this {
    this.at = writeDecimal(this.msg.buffer, this.at, part);
    return this;
  }

  endSubject(): this {
    const { msg } = this;
    msg.subjectEnd = this.at;
    msg.buffer[this.at++] = space;
    msg.replyStart = this.at;
    msg.tailStart = this.at;
    return this;
  }

  /** The message is valid until the next `begin`. */
  end(header: Span, payload: Span): InboundMsg {
    const { msg } = this;
    const { buffer, view } = msg;
    let { at } = this;
    msg.replyEnd = at;
    if (at > msg.replyStart) buffer[at++] = space;
    msg.sizesStart = at;
    msg.headerSize = header.length > 0 ? header.length : -1;
    msg.size = header.length + payload.length;
    if (header.length > 0) {
      at = writeDecimal(buffer, at, header.length);
      buffer[at++] = space;
    }
    msg.sizesEnd = writeDecimal(buffer, at, msg.size);
    view.setUint16(msg.sizesEnd, lineEnd);
    msg.payloadStart = msg.sizesEnd + 2;
    at = payload.copyTo(msg, header.copyTo(msg, msg.payloadStart));
    view.setUint16(at, lineEnd);
    msg.end = at + 2;
    return msg;
  }
}

/** MQTT never publishes in the middle of a delivery, so one is enough. */
export const msgWriter = new MsgWriter();
