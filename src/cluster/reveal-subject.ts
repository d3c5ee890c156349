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
  const { buffer, replyStart, replyEnd } = msg;
  if (replyEnd - replyStart <= prefix.length) return;
  for (let i = 0; i < prefix.length; i++) if (buffer[replyStart + i] !== prefix[i]) return;
  let dots = 0;
  for (let i = replyStart; i < replyEnd - 1; i++) {
    if (buffer[i] === dot) dots++;
    // Names of streams and consumers may have one, too.
    if (buffer[i] !== atSign || dots < dotsMin) continue;
    msg.toStart = msg.subjectStart;
    msg.toEnd = msg.subjectEnd;
    msg.subjectStart = i + 1;
    msg.subjectEnd = replyEnd;
    msg.replyEnd = i;
    msg.tailStart = -1;
    return;
  }
}
