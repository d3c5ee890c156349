/** Expiry that runs to its end, where something else has to wait for it. The timers of a stream expire a piece at a time. */
import { setNanosFromBigInt } from '../../base/nanos.ts';
import { type Clock, certainMs } from '../../platform/clock.ts';
import type { StreamStore } from '../../store/stream-store.ts';
import type { StreamConfig } from '../config/stream-config.ts';

/** Tries that remove nothing, because the disk does not return a block. */
const futileMax = 8;

/** Removes everything that is due at this time, which is given as the two halves of its nanoseconds. */
export async function expireAll(store: StreamStore, hi: number, lo: number): Promise<void> {
  for (let futile = 0; futile < futileMax; ) {
    const { msgs } = store.state();
    const hasMore = store.expire(hi, lo);
    const loaded = store.loadedForExpiry?.();
    await store.settled();
    if (!hasMore && (await loaded) !== true) return;
    futile = hasMore || store.state().msgs < msgs ? 0 : futile + 1;
  }
}

/** Such an update must not keep messages that are already too old and only wait to be removed. */
export const extendsMaxAge = (before: StreamConfig, after: StreamConfig): boolean =>
  before.max_age > 0n && (after.max_age <= 0n || after.max_age > before.max_age);

/** The latest time that has certainly been reached. */
export const certainNs = (clock: Clock): bigint =>
  clock.doubtMs ? BigInt(Math.floor(certainMs(clock))) * 1_000_000n : clock.nowNs();

/** The same as the two halves of its nanoseconds. */
export function certainTime(clock: Clock): { hi: number; lo: number } {
  const time = { hi: 0, lo: 0 };
  setNanosFromBigInt(time, certainNs(clock));
  return time;
}
