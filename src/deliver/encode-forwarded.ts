/**
 * Hot: appends RMSG, HMSG or LMSG to the outbound buffer of a connection to another server. Budget: no
 * allocation on the plain path, one copy of the message. Guarded by the bench rows of clusters.
 *
 * The line of a publisher and that of a route end alike: `RMSG account subject ` and the rest as it came.
 * A stored message goes to an inbox, and its receiver is to see the subject under which it was stored: that one
 * follows the reply subject, after an `@` (cluster/reveal-subject.ts).
 */
import type { Account } from '../account/account.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import type { Outbound } from '../connection/outbound.ts';
import { earlyFlush } from '../connection/outbound.ts';
import type { Subscription } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { copyShort } from './copy.ts';
import { copyPart, copyRange } from './encode.ts';
import { writeDecimal } from './numbered-reply.ts';

const letterH = 0x48;
const letterL = 0x4c;
const letterR = 0x52;
/** 'MSG ' as a big-endian number. */
const msgWord = 0x4d534720;
const space = 0x20;
const atSign = 0x40;
const plusSign = 0x2b;
const bar = 0x7c;
const lineEnd = 0x0d0a;
/** Operation, blanks, indicator, sizes and line end. */
const lineSlack = 64;

/** What the line says besides the message. */
export interface ForwardedLine {
  readonly account: Account;
  /** Groups to serve there; none: plain subscribers only. */
  readonly queues: readonly string[];
  /** The leaf node's cluster that the message comes from; empty for others. */
  readonly origin: string;
  /** Goes before the reply subject: the way back from another cluster. */
  readonly way?: string;
}

export function appendForwarded(
  out: Outbound,
  sub: Subscription,
  msg: InboundMsg,
  line: ForwardedLine,
): void {
  const to = sub.owner as Connection;
  const link = to.link!;
  const { account, queues, origin, way = '' } = line;
  const toLeaf = to.kind === connectionKinds.leaf;
  const withOrigin = origin !== '' && !toLeaf && link.wantsOrigin;
  const strips = msg.headerSize > 0 && !to.headers;
  const rewrites = way !== '' || msg.replyWay > 0 || sub.imported !== null;
  const isInParts = msg.toEnd > msg.toStart || queues.length > 0 || msg.tailStart < 0;
  if (withOrigin || strips || rewrites || (isInParts && msg.headerSize === 0)) {
    appendWhole(out, sub, msg, { account, queues, origin: withOrigin ? origin : '', way });
    return;
  }
  const prefix = toLeaf || link.accountName !== '' ? 0 : account.wireName.length + 1;
  const tailLength = msg.end - msg.tailStart;
  const subjectLength = msg.subjectEnd - msg.subjectStart + 1;
  const rest = isInParts ? msg.subjectBytes + msg.size + lineSlack : subjectLength + tailLength;
  let need = 6 + prefix + rest;
  for (const name of queues) need += name.length + 1;
  if (out.limit - out.pos < need) out.makeRoom(need);
  const { buffer, view } = out;
  let pos = out.pos;
  buffer[pos++] = msg.headerSize >= 0 ? letterH : toLeaf ? letterL : letterR;
  view.setInt32(pos, msgWord);
  pos += 4;
  if (prefix > 0) pos = appendName(out, pos, account.wireName);
  if (isInParts) {
    finish(out, appendParts(out, pos, msg, queues));
    return;
  }
  if (msg.tailStart === msg.subjectEnd + 1) {
    // One blank between them: they leave as they came, in one piece.
    copyRange(out, pos, msg, msg.subjectStart, subjectLength + tailLength);
  } else {
    msg.buffer.copy(buffer, pos, msg.subjectStart, msg.subjectEnd);
    buffer[pos + subjectLength - 1] = space;
    copyRange(out, pos + subjectLength, msg, msg.tailStart, tailLength);
  }
  finish(out, pos + subjectLength + tailLength);
}

/** The line of `forwardedLine` from its subject on, and the message. Returns the position behind it. */
function appendParts(
  out: Outbound,
  start: number,
  msg: InboundMsg,
  queues: readonly string[],
): number {
  const { buffer, view } = out;
  const isStored = msg.toEnd > msg.toStart;
  let pos = isStored
    ? copyPart(out, start, msg, msg.toStart, msg.toEnd)
    : copyPart(out, start, msg, msg.subjectStart, msg.subjectEnd);
  buffer[pos++] = space;
  if (queues.length > 0) {
    buffer[pos++] = msg.hasReply ? plusSign : bar;
    buffer[pos++] = space;
  }
  if (msg.hasReply) {
    pos = copyPart(out, pos, msg, msg.replyStart, msg.replyEnd);
    if (isStored) {
      buffer[pos++] = atSign;
      pos = copyPart(out, pos, msg, msg.subjectStart, msg.subjectEnd);
    }
    buffer[pos++] = space;
  }
  for (const name of queues) {
    for (let i = 0; i < name.length; i++) buffer[pos++] = name.charCodeAt(i);
    buffer[pos++] = space;
  }
  if (msg.headerSize > 0) {
    pos = writeDecimal(buffer, pos, msg.headerSize);
    buffer[pos++] = space;
  }
  pos = writeDecimal(buffer, pos, msg.size);
  view.setUint16(pos, lineEnd);
  return copyPart(out, pos + 2, msg, msg.payloadStart, msg.end);
}

/** The last account's name and a blank: writing a string costs more than copying its bytes. */
const nameMax = 256;
const nameBytes = Buffer.alloc(nameMax + 8);
const nameView = new DataView(nameBytes.buffer, nameBytes.byteOffset, nameBytes.length);
let nameThere = '';

/** Returns where the line goes on. */
function appendName({ buffer, view }: Outbound, pos: number, name: string): number {
  const length = name.length + 1;
  if (length > nameMax) {
    buffer.latin1Write(name, pos);
    buffer[pos + length - 1] = space;
    return pos + length;
  }
  if (name !== nameThere) {
    nameBytes.latin1Write(name);
    nameBytes[length - 1] = space;
    nameThere = name;
  }
  copyShort(view, pos, nameView, 0, length);
  return pos + length;
}

/** Every part by itself: any form. */
function appendWhole(out: Outbound, sub: Subscription, msg: InboundMsg, line: ForwardedLine): void {
  const text = `${forwardedLine(sub, msg, line)}\r\n`;
  const need = text.length + msg.end - msg.payloadStart + lineSlack;
  if (out.limit - out.pos < need) out.makeRoom(need);
  const pos = out.pos + out.buffer.latin1Write(text, out.pos);
  const start = msg.payloadStart + strippedBytes(sub, msg);
  finish(out, pos + msg.buffer.copy(out.buffer, pos, start, msg.end));
}

/** The header does not go to a server that knows none. */
function strippedBytes({ owner }: Subscription, { headerSize }: InboundMsg): number {
  return (owner as Connection).headers ? 0 : Math.max(0, headerSize);
}

/** The line without its end. `origin` is empty when the other side does not want to know it. */
export function forwardedLine(
  sub: Subscription,
  msg: InboundMsg,
  { account, queues, origin, way = '' }: ForwardedLine,
): string {
  const to = sub.owner as Connection;
  const toLeaf = to.kind === connectionKinds.leaf;
  const stripped = strippedBytes(sub, msg);
  const header = Math.max(0, msg.headerSize) - stripped;
  const subject = sub.imported?.localSubject(msg.destination()) ?? msg.destination();
  const named = toLeaf || to.link!.accountName !== '' ? '' : `${account.wireName} `;
  const groups = queues.length === 0 ? '' : `${queues.join(' ')} `;
  let operation = toLeaf ? 'LMSG' : 'RMSG';
  let sizes = `${msg.size - stripped}`;
  if (origin !== '') {
    operation = `LMSG ${origin}`;
    sizes = `${header} ${sizes}`;
  } else if (header > 0) {
    operation = 'HMSG';
    sizes = `${header} ${sizes}`;
  }
  return `${operation} ${named}${subject} ${replyPart(msg, groups, way)}${groups}${sizes}`;
}

/** `+` before the reply, or `|` in its place, tells that groups follow. */
function replyPart(msg: InboundMsg, groups: string, way: string): string {
  if (!msg.hasReply) return groups === '' ? '' : '| ';
  const apart = msg.toEnd > msg.toStart;
  const reply = apart ? `${msg.wholeReply()}@${msg.subject()}` : msg.wholeReply();
  return `${groups === '' ? '' : '+ '}${way}${reply} `;
}

function finish(out: Outbound, pos: number): void {
  out.pos = pos;
  if (!out.dirty) out.markDirty();
  if (out.pos >= earlyFlush) out.flush();
}
