/**
 * A request to another cluster may name the server to which its reply must go, in front of the reply subject:
 *
 *     _GR_.<hash of the cluster>.<hash of the server>.<reply subject>
 *
 * Servers pass this on as it is; clients see the reply subject alone. A message that is published to the whole subject
 * goes directly to that server, whatever subscriptions are known (cluster/gateway).
 */
import type { InboundMsg } from '../wire/inbound-msg.ts';

const prefix = Buffer.from('_GR_.', 'latin1');
export const wayPrefix = prefix.latin1Slice();
/** Digits of a hash. */
export const wayHashLength = 6;
/** All that stands before the reply subject. */
export const wayLength = prefix.length + 2 * (wayHashLength + 1);

/** [start, end) is a subject that names its way back. */
export function leadsBack(buffer: Uint8Array, start: number, end: number): boolean {
  if (end - start <= wayLength || buffer[start] !== prefix[0]) return false;
  for (let i = 1; i < prefix.length; i++) if (buffer[start + i] !== prefix[i]) return false;
  return true;
}

/** Where the subject in [start, end) begins without the ways in front of it. Each cluster that it passes can remove one. */
export function startBehindWays(buffer: Uint8Array, start: number, end: number): number {
  let at = start;
  while (leadsBack(buffer, at, end)) at += wayLength;
  return at;
}

/** Takes the way out of the reply subject that clients see. */
export function hideReplyWay(msg: InboundMsg): void {
  if (!leadsBack(msg.buffer, msg.replyStart, msg.replyEnd)) return;
  msg.replyWay = wayLength;
  if (msg.tailStart === msg.replyStart) msg.tailStart += wayLength;
  else msg.tailStart = -1;
  msg.replyStart += wayLength;
}
