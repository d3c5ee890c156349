/**
 * Nobody knows how far a lost stream had come, but its clients remember sequences. So a stream that `tnatsd restore` brings back
 * continues after a gap. The gap ends at the number of microseconds since 2026, which no stream with less than a million messages
 * a second can have reached, however often and from whichever backup it was restored before.
 */
import type { RemovalLedger } from '../../store/file/removal-ledger.ts';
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

type StreamView = Pick<StreamContext, 'config' | 'store' | 'host'> & {
  readonly offload: { readonly ledger: Pick<RemovalLedger, 'learn'> } | undefined;
};

/**
 * Resolves when the gap is durable. A mirror gets none, because its sequences are those of its origin. `mayHaveObjects`: the stream
 * is an old copy, so the bucket may have messages in the gap, which must not count as removed.
 */
export async function leaveGap(
  { config, store, host, offload }: StreamView,
  last = gapEndAfter(store.stagedLastSequence, host.clock.nowMs()),
  mayHaveObjects = false,
): Promise<void> {
  const first = store.stagedLastSequence + 1;
  if (config.mirror !== undefined || config.sealed || last < first) return;
  store.stageSkip(last, store.stagedLastTimeHi, store.stagedLastTimeLo);
  await store.settled();
  if (mayHaveObjects) return;
  // Otherwise a later restore from the bucket would take the gap for lost objects.
  offload?.ledger.learn([{ first, last }]);
}
