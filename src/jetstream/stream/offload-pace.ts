/**
 * Hot: slows down the publishers of a stream that outruns its bucket. The stream takes messages at the rate that would use up the rest
 * of its budget on disk within `horizonMs`. So the rate falls as the budget runs out, and rises when blocks leave the disk. Messages
 * wait in the stream (deferred-msgs.ts), which works wherever their publishers are connected, and however many they are.
 */
import type { Clock, Timers } from '../../platform/clock.ts';
import { Waits } from '../../platform/waits.ts';

/** What the budgets of all replicas allow. */
export interface OffloadCapacity {
  readonly bytes: number;
  /** Offloading has an error, so it would not help to wait for it. */
  readonly isFailing: boolean;
}

/** See local/offloaded-stream.ts. */
export interface OffloadBudget {
  readonly capacityBytes: number;
  capacity(): OffloadCapacity;
  explainShortage(): string;
}

interface StreamView {
  readonly host: { readonly clock: Clock; readonly timers: Timers };
  readonly offload?: OffloadBudget | undefined;
}

const horizonMs = 4000;
/** Shorter pauses add up first. */
const pauseMsMin = 10;
/** A waiting message looks at the budget this often. */
const pauseMsMax = 50;
/** Then a message is stored or refused. A request gets its response before its client gives up, and nothing else would repeat the others. */
const waitMsMax = { request: 2000, other: 30_000 } as const;

export class OffloadPace {
  private readonly stream: StreamView;
  private readonly waits: Waits;
  /** The time that the last messages have cost, and that is not in `dueMs` yet. */
  private costMs = 0;
  /** When the next message may be taken. */
  private dueMs = 0;
  private isSuspended = false;
  private isAhead = false;

  constructor(stream: StreamView) {
    this.stream = stream;
    this.waits = new Waits(stream.host.timers);
  }

  /** False: no message has to wait, and `waitFor` need not be asked. */
  get isActive(): boolean {
    const { offload } = this.stream;
    return offload !== undefined && (this.isAhead || offload.capacityBytes <= 0);
  }

  /** A message of this size is taken, with `left` bytes of the budget. */
  onTaken(bytes: number, left: number): void {
    this.costMs += (horizonMs * bytes) / Math.max(bytes, left);
    if (this.costMs < 1) return;
    const { nowMs } = this;
    this.dueMs = Math.min(Math.max(this.dueMs, nowMs) + this.costMs, nowMs + waitMsMax.request / 2);
    this.costMs = 0;
    this.isAhead = this.dueMs - nowMs >= pauseMsMin;
  }

  get nowMs(): number {
    return this.stream.host.clock.monotonicMs();
  }

  /** What the next message has to wait for, if anything. */
  waitFor(arrivedMs: number, isRequest: boolean): Promise<void> | undefined {
    const { nowMs } = this;
    const capacity = this.isSuspended ? undefined : this.stream.offload?.capacity();
    const isFull = capacity !== undefined && capacity.bytes <= 0;
    const restMs = isFull ? pauseMsMax : this.dueMs - nowMs;
    this.isAhead = capacity?.isFailing === false && restMs >= pauseMsMin;
    if (!this.isAhead || nowMs - arrivedMs >= waitMsMax[isRequest ? 'request' : 'other'])
      return undefined;
    return this.waits.untilWoken(Math.ceil(Math.min(restMs, pauseMsMax))).then(() => {});
  }

  /** While it is suspended, no message waits. A leader that hands over has to finish them first. */
  suspend(isSuspended: boolean): void {
    this.isSuspended = isSuspended;
    if (isSuspended) this.waits.wake();
  }
}
