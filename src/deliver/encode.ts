/**
 * Hot: appends one MSG or HMSG to a connection's outbound buffer. Budget: no allocation, two copies
 * (the run `subject sid ` and the tail). Guarded by the bench rows 1:1 and 1:4.
 *
 * `appendCanonical` is the fast path: the inbound line's tail (`[reply ]sizes CRLF payload CRLF`)
 * is what the outbound line ends in. `appendGeneral` builds every part and is its reference: the
 * property test demands the same bytes of both. `appendOnce` is the fast path of subjects that are seen once, such
 * as reply inboxes: the subject is copied from the message too.
 */

import { arenaCopy, arenaCopyMax } from '../base/arena.ts';
import type { Outbound } from '../connection/outbound.ts';
import { earlyFlush } from '../connection/outbound.ts';
import type { Members } from '../subject/match-result.ts';
import type { Subscription } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { copyShort, shortCopyMax } from './copy.ts';
import { shownSubject } from './shown-subject.ts';

/** 'MSG ' as a big-endian number. */
const msgWord = 0x4d534720;
const letterH = 0x48;
const space = 0x20;

/** Appends the message for member `at`; the members' runs must not be stale. */
export function appendCanonical(
  out: Outbound,
  members: Members,
  at: number,
  msg: InboundMsg,
): void {
  const runStart = members.offsets[at]!;
  const runLength = members.offsets[at + 1]! - runStart;
  const tailLength = msg.end - msg.tailStart;
  const need = 5 + runLength + tailLength;
  if (out.limit - out.pos < need) out.makeRoom(need);
  let pos = out.pos;
  const view = out.view;
  if (msg.headerSize >= 0) view.setUint8(pos++, letterH);
  view.setInt32(pos, msgWord);
  pos += 4;
  copyShort(view, pos, members.runsView, runStart, runLength);
  pos += runLength;
  copyRange(out, pos, msg, msg.tailStart, tailLength);
  out.pos = pos + tailLength;
  if (!out.dirty) out.markDirty();
  if (out.pos >= earlyFlush) out.flush();
}

/** Appends a canonical message whose subject has no run prepared, as the publisher named it. */
export function appendOnce(out: Outbound, sid: string, msg: InboundMsg): void {
  const subjectLength = msg.subjectEnd - msg.subjectStart;
  const tailLength = msg.end - msg.tailStart;
  const need = 7 + subjectLength + sid.length + tailLength;
  if (out.limit - out.pos < need) out.makeRoom(need);
  let pos = out.pos;
  if (msg.headerSize >= 0) out.view.setUint8(pos++, letterH);
  out.view.setInt32(pos, msgWord);
  pos += 4;
  copyRange(out, pos, msg, msg.subjectStart, subjectLength);
  pos += subjectLength;
  const { buffer } = out;
  buffer[pos++] = space;
  // Calls into the runtime cost more than a few characters.
  for (let i = 0; i < sid.length; i++) buffer[pos++] = sid.charCodeAt(i);
  buffer[pos++] = space;
  copyRange(out, pos, msg, msg.tailStart, tailLength);
  out.pos = pos + tailLength;
  if (!out.dirty) out.markDirty();
  if (out.pos >= earlyFlush) out.flush();
}

/** Copies a part of the inbound message to `pos`, in the arena when both ends lie there. */
export function copyRange(
  out: Outbound,
  pos: number,
  msg: InboundMsg,
  start: number,
  length: number,
): void {
  if (out.base >= 0 && msg.base >= 0 && length <= arenaCopyMax) {
    arenaCopy(out.base + pos, msg.base + start, length);
  } else if (length <= shortCopyMax) copyShort(out.view, pos, msg.view, start, length);
  else msg.buffer.copy(out.buffer, pos, start, start + length);
}

/** The same by its ends. Returns the position behind the copy. */
export function copyPart(
  out: Outbound,
  pos: number,
  msg: InboundMsg,
  start: number,
  end: number,
): number {
  copyRange(out, pos, msg, start, end - start);
  return pos + end - start;
}

/** Appends the message in the general way. `withHeader` false strips the header block. */
export function appendGeneral(
  out: Outbound,
  sub: Subscription,
  msg: InboundMsg,
  withHeader: boolean,
): void {
  const { sid } = sub;
  const shown = sub.imported === null ? '' : shownSubject(sub, msg);
  const strip = msg.headerSize >= 0 && !withHeader;
  const payloadStart = strip ? msg.payloadStart + msg.headerSize : msg.payloadStart;
  const need =
    sid.length +
    msg.end -
    payloadStart +
    (shown.length + msg.subjectEnd - msg.subjectStart) +
    (msg.replyEnd - msg.replyStart) +
    48;
  if (out.limit - out.pos < need) out.makeRoom(need);
  const { buffer } = out;
  let pos = out.pos;
  if (msg.headerSize >= 0 && withHeader) buffer[pos++] = letterH;
  out.view.setInt32(pos, msgWord);
  pos += 4;
  if (shown !== '') pos += buffer.latin1Write(shown, pos);
  else pos = copyPart(out, pos, msg, msg.subjectStart, msg.subjectEnd);
  buffer[pos++] = space;
  for (let i = 0; i < sid.length; i++) buffer[pos++] = sid.charCodeAt(i);
  buffer[pos++] = space;
  if (msg.replyEnd > msg.replyStart) {
    pos = copyPart(out, pos, msg, msg.replyStart, msg.replyEnd);
    buffer[pos++] = space;
  }
  if (msg.headerSize < 0) pos = copyPart(out, pos, msg, msg.sizesStart, msg.sizesEnd);
  else pos += buffer.latin1Write(strip ? `${msg.size - msg.headerSize}` : sizesOf(msg), pos);
  buffer[pos++] = 0x0d;
  buffer[pos++] = 0x0a;
  out.pos = copyPart(out, pos, msg, payloadStart, msg.end);
  if (!out.dirty) out.markDirty();
  if (out.pos >= earlyFlush) out.flush();
}

/** `hdr total`, digits as the publisher wrote them. */
function sizesOf(msg: InboundMsg): string {
  return msg.buffer.latin1Slice(msg.sizesStart, msg.sizesEnd).replace(/[ \t]+/, ' ');
}
