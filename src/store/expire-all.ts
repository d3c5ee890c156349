/** Expiry that runs to its end, where something else has to wait for it. The timers of a stream expire a piece at a time. */
import type { StreamStore } from './stream-store.ts';

/** Tries that remove nothing, because the disk does not return a block. */
const futileMax = 8;

/** Removes everything that is due at this time, which is given as the two halves of its nanoseconds. */
export async function expireAll(
  store: StreamStore,
  hi: number,
  lo: number,
  expiry: Pick<StreamStore, 'expire'> = store,
): Promise<void> {
  for (let futile = 0; futile < futileMax;) {
    const { msgs } = store.state();
    const hasMore = expiry.expire(hi, lo);
    const loaded = store.loadedForExpiry?.();
    await store.settled();
    if (!hasMore && (await loaded) !== true) return;
    futile = hasMore || store.state().msgs < msgs ? 0 : futile + 1;
  }
}
