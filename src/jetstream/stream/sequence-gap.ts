/**
 * Nobody knows how far a lost stream had come, but its clients remember sequences. So a stream that `tnatsd restore` brings back
 * continues after a gap. The gap ends at the number of microseconds since 2026, which no stream with less than a million messages
 * a second can have reached, however often and from whichever backup it was restored before.
 */
import type { StreamContext } from './stream-context.ts';

const epochMs = Date.UTC(2026, 0);
/** A gap ends at a multiple of this. */
export const sequencesPerMs = 1000;
/** No gap ends before this sequence. */
export const gapEndMin = 1e12;

/** A restore request asks for the gap with this `last_ts` in its state. nats-server would refuse a member of its own. */
export const gapMark = '2222-02-22T22:22:22Z';

export function gapEndAfter(lastSequence: number, nowMs: number): number {
  const byTime = Math.max(gapEndMin, Math.floor(nowMs - epochMs) * sequencesPerMs);
  if (lastSequence < byTime) return byTime;
  // The stream has a high `first_seq`, or the clock is behind.
  const end = lastSequence - (lastSequence % sequencesPerMs) + byTime;
  return Number.isSafeInteger(end + gapEndMin) ? end : lastSequence;
}

/** Resolves when the gap is durable. A mirror gets none, because its sequences are those of its origin. */
export async function leaveGap(
  { config, store, host }: Pick<StreamContext, 'config' | 'store' | 'host'>,
  end = gapEndAfter(store.stagedLastSequence, host.clock.nowMs()),
): Promise<void> {
  if (config.mirror !== undefined || config.sealed || end <= store.stagedLastSequence) return;
  store.stageSkip(end, store.stagedLastTimeHi, store.stagedLastTimeLo);
  await store.settled();
}
