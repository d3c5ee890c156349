/**
 * Hot: subjects that belong to the servers: those that nats-server reserves, and the closed rows of
 * subject/internal-subjects.ts. Almost every message is sorted out by two bytes of each of its subjects.
 */
import { beginnings, findInternal, isClosed } from '../subject/find-internal.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';

const dollar = 0x24;
const letterG = 0x47;
const letterN = 0x4e;

/** The first of its subjects that a client may not name. */
export function reservedPartOf(
  { buffer, view, subjectStart, subjectEnd, replyStart, replyEnd }: InboundMsg,
  inSystemAccount: boolean,
): 'subject' | 'reply' | undefined {
  const mayBeSubject = beginnings[view.getUint16(subjectStart)] !== 0;
  if (mayBeSubject && isReservedPublish(buffer, subjectStart, subjectEnd, inSystemAccount))
    return 'subject';
  const mayBeReply = replyEnd > replyStart && beginnings[view.getUint16(replyStart)] !== 0;
  if (mayBeReply && isReservedReply(buffer, replyStart, replyEnd, inSystemAccount)) return 'reply';
  return undefined;
}

/** Starts with the prefix and has `more` bytes behind it. */
function startsWith(
  buffer: Uint8Array,
  start: number,
  end: number,
  prefix: string,
  more = 1,
): boolean {
  if (end - start < prefix.length + more) return false;
  for (let i = 0; i < prefix.length; i++) {
    if (buffer[start + i] !== prefix.charCodeAt(i)) return false;
  }
  return true;
}

/** `_GR_.` and `$GR.` are gateway replies; `$NRG.` is Raft's. Users of the system account are operators. */
export function isReservedPublish(
  buffer: Uint8Array,
  start: number,
  end: number,
  inSystemAccount: boolean,
): boolean {
  const second = buffer[start + 1];
  const gateways = buffer[start] === dollar ? '$GR.' : '_GR_.';
  if (second === letterG && startsWith(buffer, start, end, gateways)) return true;
  if (inSystemAccount) return false;
  if (second === letterN && startsWith(buffer, start, end, '$NRG.', 0)) return true;
  return isClosed(findInternal(buffer, start, end));
}

/** A client may not choose replies of service imports, JetStream or gateways, nor a subject that is closed to it. */
export function isReservedReply(
  buffer: Uint8Array,
  start: number,
  end: number,
  inSystemAccount: boolean,
): boolean {
  if (buffer[start] !== dollar)
    return startsWith(buffer, start, end, '_R_.', 0) || startsWith(buffer, start, end, '_GR_.');
  if (startsWith(buffer, start, end, '$JS.') || startsWith(buffer, start, end, '$GR.')) return true;
  return !inSystemAccount && isClosed(findInternal(buffer, start, end));
}
