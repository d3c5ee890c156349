/**
 * Expiry in order with the messages. The leader proposes a time, and every member removes what is due then when it applies
 * that entry. So clocks, lags and pauses make no difference between replicas, and neither does what limits take afterwards.
 * Members that are no tnatsd go by their own clocks.
 *
 *     u32 high half, u32 low half of nanoseconds since 1970
 */

import { millisOf, setNanosFromBigInt } from '../../../base/nanos.ts';
import { entryTypes } from '../../../raft/entry-list.ts';
import { expireAll } from '../../../store/expire-all.ts';
import type { StreamStore } from '../../../store/stream-store.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import type { DueMarkers } from './due-markers.ts';

const entryBytes = 8;
/** After a long rest an entry goes so far beyond the first message that is due, or further where that takes few. */
const stepMsMin = 500;
const fewMsgs = 4096;

export class LoggedExpiry {
  /** The leader has one entry under way at a time. */
  isProposed = false;
  readonly markersDue: DueMarkers;
  private stepMs = stepMsMin;

  constructor(markersDue: DueMarkers) {
    this.markersDue = markersDue;
  }

  /** `dueMs`: when the first message expires. */
  propose(group: Pick<RaftGroup, 'propose'>, dueMs: number, nowHi: number, nowLo: number): void {
    const time = { hi: nowHi, lo: nowLo };
    const limitMs = Math.ceil(dueMs + this.stepMs);
    if (limitMs < millisOf(nowHi, nowLo)) setNanosFromBigInt(time, BigInt(limitMs) * 1_000_000n);
    else this.stepMs = stepMsMin;
    this.proposeThrough(group, time);
  }

  /** Proposes one entry that removes everything that is due at this time. */
  proposeThrough(group: Pick<RaftGroup, 'propose'>, time: { hi: number; lo: number }): void {
    const entry = Buffer.allocUnsafe(entryBytes);
    entry.writeUInt32LE(time.lo, entry.writeUInt32LE(time.hi, 0));
    this.isProposed = group.propose(entry, entryTypes.expire);
  }

  async apply(store: StreamStore, entry: Buffer, index: number): Promise<void> {
    await store.settled();
    this.markersDue.onExpiry(index);
    const { msgs } = store.state();
    if (entry.length >= entryBytes)
      await expireAll(store, entry.readUInt32LE(0), entry.readUInt32LE(4));
    const isFew = msgs - store.state().msgs < fewMsgs;
    if (this.isProposed)
      this.stepMs = isFew ? 2 * this.stepMs : Math.max(stepMsMin, this.stepMs / 2);
    this.isProposed = false;
  }
}
