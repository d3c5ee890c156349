import { formatDuration } from '../../base/duration.ts';
import { emptyPayload } from './candidate.ts';
import type { DeferredMsg } from './deferred-msgs.ts';

/** The message which says that the last message of a subject has expired. */
export function markerOf(subject: string, ttlNs: bigint): DeferredMsg {
  const ttl = formatDuration((ttlNs / 1_000_000_000n) * 1_000_000_000n);
  const lines = `Nats-Marker-Reason: MaxAge\r\nNats-TTL: ${ttl}\r\nNats-Rollup: sub\r\n\r\n`;
  const header = Buffer.from(`NATS/1.0\r\n${lines}`, 'latin1');
  return {
    subject,
    reply: '',
    header,
    payload: emptyPayload,
    internal: true,
    sequence: 0,
    timeHi: 0,
    timeLo: 0,
    isMarker: true,
  };
}
