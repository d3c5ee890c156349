/**
 * Decides when the messages of a memory store expire: by the stream's age limit, in order, or by their own TTL. It
 * stages their removal through the store, and knows nothing of what the removal does.
 */

import { millisOf, nanosToBigInt, nanosWithin, setNanosFromBigInt } from '../../base/nanos.ts';
import { storeSizes } from '../sizes.ts';
import type { RemovalReason, StoreConfig } from '../stream-store.ts';
import { DueHeap } from './due-heap.ts';
import type { MemoryState } from './memory-state.ts';

/** The heap is swept when it has more than this many entries of removed messages. */
const sweepSlack = 1024;
const billion = 1_000_000_000n;

export interface ExpiryTarget {
  isRemoving(sequence: number): boolean;
  stageRemove(sequence: number, reason: RemovalReason): boolean;
}

export class MemoryExpiry {
  /** 0: messages do not age. */
  private maxAgeNs = 0n;
  /** False: the TTLs that copies from other streams bring do not count yet. */
  private allowsTtls = false;
  private readonly stored: MemoryState;
  private readonly target: ExpiryTarget;
  /** Ordered by seconds since 1970. Entries of removed messages stay until they reach the top. */
  private readonly ttls = new DueHeap();
  /** Messages that are there and have a TTL. */
  private live = 0;
  /** No message below this sequence can expire by age. */
  private ageCursor = 1;

  constructor(stored: MemoryState, target: ExpiryTarget) {
    this.stored = stored;
    this.target = target;
  }

  follow({ maxAgeNs, allowMsgTtl }: StoreConfig): void {
    this.maxAgeNs = maxAgeNs;
    this.allowsTtls = allowMsgTtl;
    this.rewind();
  }

  /** Called when staged removals were dropped, or messages that were exempt can expire by age again. */
  rewind(): void {
    this.ageCursor = this.stored.first;
  }

  /** `expiresAt`: as MessageLog has it. */
  add(sequence: number, expiresAt: number): void {
    if (expiresAt <= 0) return;
    this.live++;
    this.ttls.add(expiresAt, sequence);
  }

  /** Called when the removal of a message did not happen. */
  restore(sequence: number): void {
    if (this.stored.find(sequence)) this.ttls.add(this.stored.log.expiresAt, sequence);
  }

  /** The message is gone. */
  remove(expiresSeconds: number): void {
    if (expiresSeconds <= 0) return;
    this.live--;
    if (this.ttls.size >= 2 * this.live + sweepSlack) this.sweep();
  }

  private sweep(): void {
    const { ttls, stored, target } = this;
    ttls.clear();
    for (let at = stored.next(0); at >= 0; at = stored.next(at + 1)) {
      const { expiresAt } = stored.log;
      if (expiresAt > 0 && !target.isRemoving(at)) ttls.add(expiresAt, at);
    }
  }

  clear(): void {
    this.ttls.clear();
    this.live = 0;
  }

  /** True when there may be more to do. */
  expire(nowHi: number, nowLo: number): boolean {
    const now = nanosToBigInt(nowHi, nowLo);
    const left = this.expireByAge(now, storeSizes.expiriesPerCall);
    return this.expireByTtl(now, left);
  }

  /** Returns how many more may be staged. */
  private expireByAge(now: bigint, max: number): number {
    if (this.maxAgeNs <= 0n || now < this.maxAgeNs) return max;
    const bound = { hi: 0, lo: 0 };
    setNanosFromBigInt(bound, now - this.maxAgeNs);
    let left = max;
    while (left > 0) {
      const sequence = this.nextByAge();
      if (sequence < 0) break;
      const { timeHi, timeLo } = this.stored.log;
      if (timeHi > bound.hi || (timeHi === bound.hi && timeLo > bound.lo)) break;
      this.target.stageRemove(sequence, 'age');
      this.ageCursor = sequence + 1;
      left--;
    }
    return left;
  }

  /**
   * Moves the cursor to the first message that can expire by age and is not being removed. Returns its sequence,
   * or -1.
   */
  private nextByAge(): number {
    const { stored, target } = this;
    for (;;) {
      const sequence = stored.next(this.ageCursor);
      if (sequence < 0) return -1;
      if (stored.log.expiresSeconds >= 0 && !target.isRemoving(sequence)) return sequence;
      this.ageCursor = sequence + 1;
    }
  }

  private expireByTtl(now: bigint, max: number): boolean {
    const seconds = Number(now / billion);
    const nanos = Number(now % billion);
    let left = max;
    while (this.isTtlDue(seconds, nanos)) {
      if (left-- === 0) return true;
      const sequence = this.ttls.firstSequence;
      this.ttls.removeFirst();
      this.target.stageRemove(sequence, 'ttl');
    }
    return left === 0;
  }

  /** Checks the exact time, because the times in the heap are not exact. */
  private isTtlDue(seconds: number, nanos: number): boolean {
    if (this.nextTtl() > seconds + 1) return false;
    const { expiresSeconds, timeHi, timeLo } = this.stored.log;
    if (expiresSeconds !== seconds) return expiresSeconds < seconds;
    return nanosWithin(timeHi, timeLo) <= nanos;
  }

  /** When the first message expires by itself; the log's cursor is on it. */
  private nextTtl(): number {
    const { ttls, stored } = this;
    if (!this.allowsTtls) return Number.POSITIVE_INFINITY;
    while (ttls.size > 0) {
      const there = stored.find(ttls.firstSequence);
      if (there && stored.log.expiresAt === ttls.firstTime) break;
      ttls.removeFirst();
    }
    return ttls.firstTime;
  }

  /** Milliseconds since 1970. */
  nextMs(): number {
    const ttl = this.nextTtl() * 1000;
    if (this.maxAgeNs <= 0n || this.nextByAge() < 0) return ttl;
    const { timeHi, timeLo } = this.stored.log;
    return Math.min(ttl, millisOf(timeHi, timeLo) + Number(this.maxAgeNs) / 1e6);
  }
}
