/**
 * In a group with a nats-server, version 0.9.0 hands over a pull request as a further waiting request with the reply subject
 * `_tnatsd.pull.<numbers>.<reply>`. This version only reads that form.
 */
import type { Json } from '../../../base/foreign-json.ts';

export const formerPullPrefix = '_tnatsd.pull.';

/** Returns the same as a note (consumer/leader/leader-memory.ts), or undefined for an ordinary reply subject. */
export function noteOfFormerPull(subject: string): Json | undefined {
  const [, numbers, reply] =
    /^_tnatsd\.pull\.\d+_((?:-?\d{1,20}[_.]){11})(.+)$/s.exec(subject) ?? [];
  if (numbers === undefined) return undefined;
  const [atMs, expiresInMs, heartbeatMs, beatsInMs = 0, ...rest] = numbers
    .split(/[_.]/)
    .map(Number);
  const [left, delivered, bytesLeft, noWait, minPending, minAckPending, priority] = rest;
  const pull = {
    reply,
    left,
    delivered,
    bytesLeft,
    minPending,
    minAckPending,
    priority,
    expiresInMs,
    heartbeatMs,
    beatsInMs: heartbeatMs === 0 ? 0 : Math.max(1, beatsInMs),
    noWait: noWait === 1,
  };
  return { atMs, pull };
}
