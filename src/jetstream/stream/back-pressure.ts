/**
 * Hot: how much of a stream may wait in memory. First its publishers have to wait, then messages are refused. Only the connections of
 * clients wait. A route, gateway or leaf node connection carries the messages of others too, so it is never paused for one stream.
 * Instead, the other servers are asked to pause their clients that publish there (cluster/holds/README.md).
 */

import { budgeted } from '../../base/memory-budget.ts';
import type { Connection } from '../../connection/connection.ts';
import { Brake } from '../../deliver/brake.ts';
import { type BrakeOrder, brakeMs } from '../../deliver/holds.ts';
import type { Options } from '../../options/types.ts';
import type { Clock, Timer, Timers } from '../../platform/clock.ts';
import type { StreamStore } from '../../store/stream-store.ts';
import type { DeferredMsgs } from './deferred-msgs.ts';
import type { IngestBudget } from './ingest-budget.ts';

type Staged = Pick<StreamStore, 'stagedCount' | 'stagedBytes' | 'isOutpaced'>;

export interface PressureParts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly stream: { readonly store: Staged };
  /** The messages that are not staged yet. */
  readonly deferred: Pick<DeferredMsgs, 'length' | 'bytes'>;
  readonly budget: Pick<IngestBudget, 'isOutpaced' | 'isStalled'>;
  orderOf(isOn: boolean): BrakeOrder;
  sendToCluster(order: BrakeOrder): void;
}

/** What waits in memory for the disk, when the configuration does not say. */
const bufferedMsgsMax = 500_000;
const bufferedBytesMax = 128 * 1024 * 1024;
/** Clients wait long before that. The rest is for what is on its way through other servers. */
const pausingMsgsMax = 25_000;

export class BackPressure {
  private readonly maxMsgs: number;
  private readonly pausingMsgs: number;
  private readonly maxBytes: number;
  private readonly parts: PressureParts;
  /** Publishers that read on after the next commit. */
  private readonly paused = new Set<Connection>();
  /** For waits that outlast a commit. */
  private brake: Brake | undefined = undefined;
  private braking: Timer | undefined = undefined;
  private hasDistantPublishers = false;

  constructor({ jetstream }: Options, parts: PressureParts) {
    const { streamMaxBufferedMsgs: msgs, streamMaxBufferedSize: bytes } = jetstream;
    this.parts = parts;
    this.maxMsgs = msgs > 0 ? msgs : bufferedMsgsMax;
    this.pausingMsgs = Math.min(this.maxMsgs / 4, pausingMsgsMax);
    this.maxBytes = bytes > 0n ? Number(bytes) : bufferedBytesMax;
  }

  /** So much more can be staged before any publisher has to wait. */
  hasRoomFor(msgs: number, bytes: number): boolean {
    const { stagedCount, stagedBytes, isOutpaced } = this.parts.stream.store;
    return (
      isOutpaced !== true &&
      stagedCount + msgs < this.pausingMsgs &&
      stagedBytes + bytes < budgeted(this.maxBytes) / 4
    );
  }

  /** Publishers on other servers take longer to stop, so they begin earlier. */
  isDiskBehind(areDistant: boolean): boolean {
    const { stagedCount, stagedBytes } = this.parts.stream.store;
    return (
      stagedCount >= this.pausingMsgs ||
      stagedBytes >= budgeted(this.maxBytes) / (areDistant ? 4 : 2)
    );
  }

  /** Compaction is behind, or so much waits for offloading or for a read from the disk that publishers should wait too. */
  get isOutpaced(): boolean {
    const { deferred, budget, stream } = this.parts;
    if (stream.store.isOutpaced === true) return true;
    if (deferred.length === 0) return false;
    return (
      budget.isOutpaced ||
      deferred.length >= this.pausingMsgs ||
      deferred.bytes >= budgeted(this.maxBytes) / 4
    );
  }

  /** Whether this share of what may wait is taken. At 1, messages are refused. */
  isFilledTo(share: number): boolean {
    const { deferred, stream } = this.parts;
    const { stagedCount, stagedBytes } = stream.store;
    return (
      stagedCount + deferred.length >= share * this.maxMsgs ||
      stagedBytes + deferred.bytes >= share * this.maxBytes
    );
  }

  /** A message has come while the disk is behind, or the stream is outpaced. */
  slowDown(from: Connection, size: number, isRequest: boolean): void {
    const { parts, paused } = this;
    if (!from.link && this.isDiskBehind(false)) {
      if (!paused.has(from)) from.pause();
      paused.add(from);
      return;
    }
    if (from.link && !this.hasDistantPublishers) {
      this.hasDistantPublishers = true;
      // The other servers get the order at once, and not with its next repetition.
      this.braking?.clear();
      this.braking = undefined;
    }
    this.brake ??= new Brake(parts.clock);
    this.brake.isUrgent = this.isUrgent;
    this.brake.note(from, size, isRequest);
    this.braking ??= parts.timers.after(0, () => this.repeatOrder());
  }

  private get isUrgent(): boolean {
    return this.parts.budget.isStalled || this.isFilledTo(3 / 4);
  }

  private repeatOrder(): void {
    const { parts } = this;
    const isOn = this.isOutpaced || this.isDiskBehind(true);
    const order = { ...parts.orderOf(isOn), isUrgent: isOn && this.isUrgent };
    this.braking = isOn ? parts.timers.after(brakeMs / 10, () => this.repeatOrder()) : undefined;
    if (this.hasDistantPublishers) parts.sendToCluster(order);
    this.hasDistantPublishers &&= isOn;
    this.brake?.follow(order);
  }

  /** A commit has ended. */
  release(): void {
    if (this.braking !== undefined && !this.isOutpaced) this.brake?.release();
    if (this.paused.size === 0) return;
    const paused = [...this.paused];
    this.paused.clear();
    for (const connection of paused) connection.resume();
  }

  stop(): void {
    this.braking?.clear();
    this.braking = undefined;
    this.brake?.release();
    this.release();
  }
}
