/** When a consumer last got further, and how long it may rest. */
import type { Options } from '../../options/types.ts';
import type { ConsumerFacts } from '../survey/facts.ts';

export const stalledAfterMs = ({ stalledAfterNs }: Pick<Options, 'stalledAfterNs'>): number =>
  Math.max(1000, Number(stalledAfterNs / 1_000_000n));

/** To deliver a message again is no progress. What was before `startMs` of its server is not known. */
export function lastProgressMs(facts: ConsumerFacts, startMs: number): number {
  const deliveredMs = isRedelivering(facts) ? 0 : facts.lastDeliveredMs;
  return Math.max(startMs, facts.createdMs, facts.lastAckedMs, deliveredMs);
}

/** `redelivered` also counts messages that were given up long ago. */
export function isRedelivering({ oldest, unacked, redelivered }: ConsumerFacts): boolean {
  return oldest === undefined ? unacked > 0 && redelivered > 0 : oldest.deliveries > 1;
}
