/**
 * JetStream delivers a stored message to an inbox, but the client must see the subject under which it was stored.
 * Between servers that subject follows the reply subject, after an `@`:
 *
 *     RMSG account inbox $JS.ACK.<stream>.<consumer>.<n>.<seq>.<cseq>.<time>.<pending>@<subject> 5
 */
import type { InboundMsg } from '../wire/inbound-msg.ts';

const prefix = Buffer.from('$JS.ACK.', 'latin1');
const dotsMin = 8;
const dot = 0x2e;
const atSign = 0x40;

/** Turns the message into what a client gets to see; `destination` stays where it goes. */
export function revealSubject(msg: InboundMsg): void {
  const at = findAtSign(msg.buffer, msg.replyStart, msg.replyEnd);
  if (at < 0) return;
  msg.toStart = msg.subjectStart;
  msg.toEnd = msg.subjectEnd;
  msg.subjectStart = at + 1;
  msg.subjectEnd = msg.replyEnd;
  msg.replyEnd = at;
  msg.tailStart = -1;
}

/** Of a message that has not been revealed yet. Undefined: it is no delivery. Empty: it names no stored subject. */
export function storedSubjectOf(msg: InboundMsg): string | undefined {
  const { buffer, replyStart, replyEnd } = msg;
  // The way to another cluster may stand before it.
  const start = buffer.subarray(replyStart, replyEnd).indexOf(prefix);
  if (start < 0) return undefined;
  const at = findAtSign(buffer, replyStart + start, replyEnd);
  return at < 0 ? '' : buffer.latin1Slice(at + 1, replyEnd);
}

/** In the reply subject [start, end); -1: it has no subject behind it. */
function findAtSign(buffer: Buffer, start: number, end: number): number {
  if (end - start <= prefix.length) return -1;
  for (let i = 0; i < prefix.length; i++) if (buffer[start + i] !== prefix[i]) return -1;
  let dots = 0;
  for (let i = start; i < end - 1; i++) {
    if (buffer[i] === dot) dots++;
    // Names of streams and consumers may have one, too.
    if (buffer[i] === atSign && dots >= dotsMin) return i;
  }
  return -1;
}
