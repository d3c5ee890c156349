/**
 * A stream answers the second message with an id as stored. Whoever could publish the id of a dead letter before the letter
 * comes would confirm it, so a stream for dead letters takes such ids from servers only.
 */
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { ownReplyByte } from '../context/own-writes.ts';
import { type HeaderScan, headers } from './header-scan.ts';

/** `<stream>.<consumer>.<sequence>.<time in ns>` */
const letterId = /^[^.]+\.[^.]+\.\d+\.\d{18,}$/;
/** Older versions publish their letters with such a reply subject, which is closed to clients and leaf nodes. */
const olderReply = '$JSC.DL.';

/** `scan` is that of the header of `msg`. */
export function isForgedLetter(scan: HeaderScan, msg: InboundMsg): boolean {
  if (!scan.has(headers.msgId) || !letterId.test(scan.text(headers.msgId))) return false;
  const reply = msg.reply();
  return reply.charCodeAt(0) !== ownReplyByte && !reply.startsWith(olderReply);
}
