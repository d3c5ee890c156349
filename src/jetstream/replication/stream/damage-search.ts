/**
 * Reads a stream once, slowly, to find damage that no client has run into. The store reports what is found.
 */
import { fewPerOwner } from '../../../base/few-at-a-time.ts';
import type { Waits } from '../../../platform/waits.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { everything, headsOf, type StreamStore } from '../../../store/stream-store.ts';

/**
 * Reads this many bytes and then rests this long, which is 25 MiB a second. A server searches one stream at
 * a time.
 */
const pace = { bytes: 256 << 10, restMs: 10, bytesPerMsg: 64 } as const;
const searching = fewPerOwner(1);

export function searchDamage(
  server: object,
  store: StreamStore,
  wakeup: Waits,
  goesOn: () => boolean,
): void {
  searching(server)
    .run(() => search(store, wakeup, goesOn))
    .catch(() => {});
}

async function search(store: StreamStore, wakeup: Waits, goesOn: () => boolean): Promise<void> {
  const { lastSequence } = store.state();
  const heads = headsOf(store);
  const msg = new StoredMsg();
  let bytes = 0;
  for (let next = 1; next <= lastSequence && goesOn();) {
    const read = heads.readNext(next, everything, msg);
    if (read === 'cold') await heads.warmNext(next, everything);
    else if (read !== 'ok') return;
    else {
      next = msg.sequence + 1;
      bytes += pace.bytesPerMsg + msg.payloadSize;
    }
    if (bytes < pace.bytes) continue;
    bytes = 0;
    await wakeup.untilWoken(pace.restMs);
  }
}
