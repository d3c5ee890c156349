/** Messages that the server makes, in the shape of those that arrive. */
import { giveBackMemory, takeMemory } from '../base/reused-memory.ts';
import type { OutBuffer } from '../connection/out-buffer.ts';
import { copySlack } from '../subject/match-result.ts';
import { InboundMsg } from '../wire/inbound-msg.ts';

/** Two sizes with their blanks, and two line ends. */
const frameBytesMax = 28;

/** A canonical message as if it had arrived on the wire. `to`: where it goes when that is not its subject. */
export function buildMsg(
  subject: string,
  reply: string,
  payload: Buffer,
  header: Buffer | undefined,
  to = '',
  allocate: (bytes: number) => Buffer = (bytes) => Buffer.allocUnsafe(bytes),
): InboundMsg {
  const buffer = allocate(bytesOf(subject, reply, payload, header) + to.length);
  const view = new DataView(buffer.buffer, buffer.byteOffset, buffer.length);
  const msg = buildMsgIn({ buffer, view, base: -1 }, subject, reply, payload, header);
  if (to !== '') {
    // The runs of a match result begin with the destination: only the general encoder shows the subject.
    msg.tailStart = -1;
    msg.toStart = msg.end;
    msg.toEnd = msg.end + buffer.latin1Write(to, msg.end);
  }
  return msg;
}

/** The same for a message that is delivered at once and then passed to `returnMsg`, so that large payloads need no new memory. */
export function borrowMsg(
  subject: string,
  reply: string,
  payload: Buffer,
  header: Buffer | undefined,
  to = '',
): InboundMsg {
  return buildMsg(subject, reply, payload, header, to, takeMemory);
}

export function returnMsg(msg: InboundMsg): void {
  giveBackMemory(msg.buffer);
}

/** The memory that `buildMsgIn` needs. */
export function bytesOf(
  subject: string,
  reply: string,
  payload: Buffer,
  header: Buffer | undefined,
): number {
  const content = payload.length + (header?.length ?? 0);
  return subject.length + reply.length + content + frameBytesMax + copySlack;
}

export function buildMsgIn(
  { buffer, view, base }: Pick<OutBuffer, 'buffer' | 'view' | 'base'>,
  subject: string,
  reply: string,
  payload: Buffer,
  header: Buffer | undefined,
): InboundMsg {
  const size = payload.length + (header?.length ?? 0);
  const sizes = header === undefined ? `${size}` : `${header.length} ${size}`;
  const msg = new InboundMsg();
  msg.buffer = buffer;
  msg.view = view;
  msg.base = base;
  msg.subjectEnd = subject.length;
  msg.replyStart = subject.length + 1;
  msg.replyEnd = msg.replyStart + reply.length;
  msg.headerSize = header === undefined ? -1 : header.length;
  msg.size = size;
  msg.tailStart = subject.length + 1;
  msg.payloadStart = buffer.latin1Write(
    `${subject} ${reply === '' ? '' : `${reply} `}${sizes}\r\n`,
    0,
  );
  msg.sizesEnd = msg.payloadStart - 2;
  msg.sizesStart = msg.sizesEnd - sizes.length;
  msg.end = msg.payloadStart + size + 2;
  if (header !== undefined) buffer.set(header, msg.payloadStart);
  buffer.set(payload, msg.end - 2 - payload.length);
  view.setUint16(msg.end - 2, 0x0d0a);
  return msg;
}
