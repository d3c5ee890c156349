/**
 * Hot: decides what a leader asks for with an entry whose ops wait only for receipts (raft/receipts.ts). Such an entry starts no
 * sync, and is committed together with a later one. If none comes in time, a heartbeat asks all members to sync.
 *
 * So a job whose acknowledgement follows soon after its delivery costs one round with a sync.
 */
import type { Clock, Timer, Timers } from '../../../platform/clock.ts';
import type { ReceiptRequest } from '../../../raft/effects.ts';
import type { RaftCore } from '../../../raft/raft-core.ts';

/** How soon a sync is asked for. Acknowledgements that have travelled along may remove messages once they are committed. */
export const syncWithinMs = { deliveries: 50, acks: 10 } as const;
/** An entry that leaves so shortly before that time asks for the sync, which saves the heartbeat. */
const aheadMs = 5;
const never = Number.POSITIVE_INFINITY;

/** Whether ops that wait for receipts have gathered, and whether the last entry with such ops has been received. */
export type ReceiptsDue = 'none' | 'now' | 'behind';

export class ReceiptPace {
  /** What has gathered includes ops that wait for receipts, and acknowledgements that nobody waits for. */
  isWanted = false;
  hasAcks = false;
  private readonly time: { readonly clock: Clock; readonly timers: Timers };
  private readonly core: RaftCore;
  private readonly flush: () => void;
  /** The last entry for which receipts were asked, or 0 once it has them. */
  private receiptIndex = 0;
  /** The entries after the first of these indexes, through the second, have left without a request for a sync. */
  private unsyncedAfter = 0;
  private unsyncedThrough = 0;
  private syncDueMs = never;
  private timer: Timer | undefined;

  /** It lasts for one term. */
  constructor(time: ReceiptPace['time'], core: RaftCore, flush: () => void) {
    this.time = time;
    this.core = core;
    this.flush = flush;
  }

  get due(): ReceiptsDue {
    if (!this.isWanted) return 'none';
    return this.receiptIndex === 0 ? 'now' : 'behind';
  }

  private get hasUnsynced(): boolean {
    const { lastIndex, commitIndex } = this.core;
    return lastIndex === this.unsyncedThrough && commitIndex < lastIndex;
  }

  /** The last entry for which a sync was asked. */
  get syncIndex(): number {
    return this.hasUnsynced ? this.unsyncedAfter : this.core.lastIndex;
  }

  /** Call it after each step of the core. Returns true if ops were waiting for the receipts that have just arrived. */
  onStep(): boolean {
    if (this.receiptIndex === 0 || this.core.receivedIndex < this.receiptIndex) return false;
    this.receiptIndex = 0;
    return this.isWanted;
  }

  /** Somebody waits for the commit of what has left. Returns false if that is under way already. */
  hurry(): boolean {
    if (this.hasUnsynced) this.syncDueMs = 0;
    return this.hasUnsynced;
  }

  /** Returns true once if a heartbeat has to ask for a sync now. */
  takeDueSync(): boolean {
    if (this.syncDueMs > 0) return false;
    const { hasUnsynced } = this;
    this.onSyncAsked();
    return hasUnsynced;
  }

  /** The request for what has gathered. `isAwaited`: somebody waits for its commit. Undefined: an ordinary confirmation. */
  requestFor(isAwaited: boolean): ReceiptRequest | undefined {
    if (!this.isWanted) return undefined;
    const isDue = this.syncDueMs - this.time.clock.monotonicMs() <= aheadMs;
    return isAwaited || isDue ? 'a receipt and a sync' : 'a receipt';
  }

  /** What had gathered has left, in the entries after this index. */
  onSent(afterIndex: number, request: ReceiptRequest | undefined): void {
    const { lastIndex } = this.core;
    if (request !== undefined) this.receiptIndex = lastIndex;
    if (request === 'a receipt') {
      if (this.unsyncedThrough !== afterIndex) this.unsyncedAfter = afterIndex;
      this.unsyncedThrough = lastIndex;
      this.syncWithin(this.hasAcks ? syncWithinMs.acks : syncWithinMs.deliveries);
    } else this.onSyncAsked();
    this.isWanted = false;
    this.hasAcks = false;
  }

  private syncWithin(ms: number): void {
    const dueMs = this.time.clock.monotonicMs() + ms;
    if (dueMs >= this.syncDueMs) return;
    this.syncDueMs = dueMs;
    this.timer?.clear();
    this.timer = this.time.timers.after(ms, this.onTimer, 'pacing');
  }

  private readonly onTimer = (): void => {
    this.syncDueMs = 0;
    this.flush();
  };

  private onSyncAsked(): void {
    this.unsyncedThrough = 0;
    this.syncDueMs = never;
    this.close();
  }

  close(): void {
    this.timer?.clear();
    this.timer = undefined;
  }
}
