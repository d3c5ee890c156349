/**
 * Stages the removal of messages that are too old or past their TTL. For age, the stream is walked from its first
 * message. Messages that are only on disk are loaded in the background, and the walk continues with the next call.
 */

import { millisOf, nanosToBigInt, setNanosFromBigInt } from '../../base/nanos.ts';
import { storeSizes } from '../sizes.ts';
import { StoredMsg } from '../stored-msg.ts';
import type { ReadResult, RemovalReason } from '../stream-store.ts';
import type { Block } from './block.ts';
import type { Loader } from './loader.ts';
import { isMiss, type Miss } from './miss.ts';
import type { Reader } from './reader.ts';
import type { StoreCore } from './store-core.ts';
import { expiryOf } from './timed-messages.ts';

/** When to ask again after something had to be loaded. */
const loadingMs = 20;

export interface ExpiryHost {
  isRemoving(sequence: number): boolean;
  stageRemove(sequence: number, reason: RemovalReason): boolean;
}

export class Expiry {
  /** Every message below this sequence either cannot expire by age, or is already being removed. */
  private ageCursor = 1;
  private loading: Promise<void> | undefined = undefined;
  private readonly core: StoreCore;
  private readonly reader: Reader;
  private readonly loader: Loader;
  private readonly host: ExpiryHost;
  private readonly scratch = new StoredMsg();

  constructor(core: StoreCore, reader: Reader, loader: Loader, host: ExpiryHost) {
    this.core = core;
    this.reader = reader;
    this.loader = loader;
    this.host = host;
  }

  /** Called when staged removals were dropped, or the age limit has changed. */
  reset(): void {
    this.ageCursor = 1;
  }

  expire(nowHi: number, nowLo: number): boolean {
    return this.byTtl(nowHi, nowLo, this.byAge(nowHi, nowLo, storeSizes.expiriesPerCall));
  }

  /** Returns how many more may be staged. */
  private byAge(nowHi: number, nowLo: number, max: number): number {
    const ns = nanosToBigInt(nowHi, nowLo) - this.core.config.maxAgeNs;
    if (this.core.config.maxAgeNs <= 0n || ns < 0n) return max;
    const bound = { hi: 0, lo: 0 };
    setNanosFromBigInt(bound, ns);
    let left = max;
    while (left > 0 && this.nextByAge() === 'ok') {
      const { timeHi, timeLo, sequence } = this.scratch;
      if (timeHi > bound.hi || (timeHi === bound.hi && timeLo > bound.lo)) break;
      this.host.stageRemove(sequence, 'age');
      this.ageCursor = sequence + 1;
      left--;
    }
    return left;
  }

  /** Reads the first message that can expire by age into `scratch`. */
  private nextByAge(): ReadResult {
    const { core, reader, scratch } = this;
    for (;;) {
      const result = reader.next(Math.max(this.ageCursor, core.firstSequence), reader.all);
      if (isMiss(result)) this.load(result);
      const read = reader.take(result, scratch);
      if (read !== 'ok') return read;
      const { sequence } = scratch;
      if (!this.isImmortal(sequence) && !this.host.isRemoving(sequence)) return 'ok';
      this.ageCursor = sequence + 1;
    }
  }

  private isImmortal(sequence: number): boolean {
    if (this.core.timed.immortals.has(sequence)) return true;
    const header = this.scratch.header();
    return header !== undefined && expiryOf(header, 0, 0) < 0;
  }

  private load({ block, sequence }: Miss): void {
    this.loading ??= this.core
      .insistOn(() => this.loader.load(block, sequence))
      .catch((error: unknown) => this.core.reportStall(block, error as Error))
      .finally(() => {
        this.loading = undefined;
      });
  }

  /** Resolves with true when something was loading: ask again. */
  async loaded(): Promise<boolean> {
    if (this.loading === undefined) return false;
    await this.loading;
    return true;
  }

  /** Expires messages by age only. Returns true if there may be more. */
  expireByAge(nowHi: number, nowLo: number): boolean {
    return this.byAge(nowHi, nowLo, storeSizes.expiriesPerCall) === 0;
  }

  private byTtl(nowHi: number, nowLo: number, max: number): boolean {
    const { wheel } = this.core.timed;
    let left = max;
    while (wheel.isDue(nowHi, nowLo)) {
      if (left-- === 0) return true;
      const sequence = wheel.firstSequence;
      wheel.remove(sequence);
      this.host.stageRemove(sequence, 'ttl');
    }
    return left === 0;
  }

  nextExpiryMs(): number {
    const ttl = this.core.timed.nextExpiryMs();
    const { core } = this;
    if (core.config.maxAgeNs <= 0n || core.msgs === 0) return ttl;
    return Math.min(ttl, this.nextAgeMs(core.head));
  }

  private nextAgeMs(head: Block): number {
    const { core } = this;
    const age = Number(core.config.maxAgeNs) / 1e6;
    if (this.ageCursor <= head.firstSequence && head.settleFirstTime()) {
      // This may be too early, because the first message may be exempt from the age limit.
      const { firstHi, firstLo } = head;
      if (this.core.timed.immortals.size === 0) return millisOf(firstHi, firstLo) + age;
    }
    const result = this.nextByAge();
    if (result === 'cold') return core.parts.clock.nowMs() + loadingMs;
    if (result !== 'ok') return Number.POSITIVE_INFINITY;
    return millisOf(this.scratch.timeHi, this.scratch.timeLo) + age;
  }
}
