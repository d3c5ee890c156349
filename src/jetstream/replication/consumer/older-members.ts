/**
 * How pull requests are handed over in a group with a member that does not read notes (handover-notes.ts). Version 0.8.0 knows this form.
 * In the log, each is a waiting request with a reply subject that nobody
 * listens to: `_tnatsd.pull.<numbers>.<reply>`. A successor of an older version, or a nats-server, sends its `409 Leadership Change`
 * there without harm, and also to the real reply subject, which the log still has.
 */
import type { ConsumerContext } from '../../consumer/consumer-context.ts';
import { WaitingRequest } from '../../consumer/leader/wait-queue.ts';

/** Only the wall clock means something to another server. */
type Clocks = Pick<ConsumerContext, 'nowMs' | 'steadyMs'>;

export const carriedPrefix = '_tnatsd.pull.';

/** `position` tells equal requests apart. */
export function encodeCarried(request: WaitingRequest, position: number, clocks: Clocks): string {
  const numbers = [
    position,
    clocks.nowMs,
    request.expiresMs === 0 ? 0 : Math.max(1, request.expiresMs - clocks.steadyMs),
    request.heartbeatMs,
    request.nextHeartbeatMs - clocks.steadyMs,
    request.left,
    request.delivered,
    request.bytesLeft,
    Number(request.noWait),
    request.minPending,
    request.minAckPending,
    request.priority,
  ];
  return `${carriedPrefix}${numbers.map(Math.ceil).join('_')}.${request.reply}`;
}

/** Returns undefined for an ordinary reply subject. Clocks that disagree can shorten a request, but never prolong it much. */
export function decodeCarried(subject: string, clocks: Clocks): WaitingRequest | undefined {
  const match = /^_tnatsd\.pull\.\d+((?:_-?\d{1,20}){11})\.(.+)$/s.exec(subject);
  if (match === null) return undefined;
  const numbers = match[1]!.slice(1).split('_').map(Number);
  const next = (): number => numbers.shift()!;
  const handedMs = clocks.steadyMs - Math.max(0, clocks.nowMs - next());
  const [expiresInMs, heartbeatMs, beatsInMs] = [next(), next(), next()];
  const [batch, delivered] = [next(), next()];
  const request = new WaitingRequest({
    reply: match[2]!,
    receivedMs: clocks.steadyMs,
    expiresMs: expiresInMs === 0 ? 0 : Math.max(clocks.steadyMs, handedMs + expiresInMs),
    heartbeatMs,
    batch,
    maxBytes: next(),
    noWait: next() === 1,
    minPending: next(),
    minAckPending: next(),
    priority: next(),
    group: '',
    pinId: '',
  });
  request.delivered = delivered;
  if (heartbeatMs > 0) request.nextHeartbeatMs = Math.max(clocks.steadyMs, handedMs + beatsInMs);
  return request;
}
