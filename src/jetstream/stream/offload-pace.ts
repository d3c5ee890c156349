/**
 * Hot: slows down the publishers of a stream that outruns its bucket. The stream takes messages at the rate that would use up the rest
 * of its budget on disk within a horizon. So the rate falls as the budget runs out, and rises when blocks leave the disk. Messages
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
  /** What the stores of all replicas can take beyond the budgets. It is for messages that nobody would send again. */
  readonly roomBytes: number;
  /** How long an upload takes now. */
  readonly uploadMs: number;
  capacity(): OffloadCapacity;
  /** `effect` is for the log. */
  explainShortage(effect?: string): string;
}

export interface PacedStream {
  readonly host: { readonly clock: Clock; readonly timers: Timers };
  readonly offload?: OffloadBudget | undefined;
}

/** Space comes back only when an upload ends, so the horizon is the time of two uploads, within these bounds. */
const horizonMs = { least: 4000, most: 30_000 } as const;
/** Shorter pauses add up first. */
const pauseMsMin = 10;
/** A waiting message looks at the budget this often. */
const pauseMsMax = 50;
/** What one large message may cost those behind it. */
const aheadMsMax = 1000;

/** What a stream can take of messages that may exceed its budget. */
export function mostBytesOf({ capacityBytes, roomBytes }: OffloadBudget): number {
  return Math.max(capacityBytes, roomBytes);
}

export class OffloadPace {
  private readonly stream: PacedStream;
  private readonly waits: Waits;
  /** The share of the remaining budget that the last messages have taken, and that is not in `dueMs` yet. */
  private share = 0;
  /** When the next message may be taken. */
  private dueMs = 0;
  private isAhead = false;
  isSuspended = false;
  /** The message that is being checked may exceed the budget. */
  usesRoom = false;

  constructor(stream: PacedStream) {
    this.stream = stream;
    this.waits = new Waits(stream.host.timers);
  }

  /** False: no message has to wait, and `restMs` need not be asked. */
  get isActive(): boolean {
    const { offload } = this.stream;
    return offload !== undefined && (this.isAhead || offload.capacityBytes <= 0);
  }

  /** A message of this size is taken. */
  onTaken(bytes: number, budget: OffloadBudget): void {
    this.share += bytes / Math.max(bytes, budget.capacityBytes);
    if (this.share * horizonMs.least < 1) return;
    const { nowMs } = this;
    const horizon = Math.min(Math.max(horizonMs.least, 2 * budget.uploadMs), horizonMs.most);
    this.dueMs = Math.min(Math.max(this.dueMs, nowMs) + this.share * horizon, nowMs + aheadMsMax);
    this.share = 0;
    this.isAhead = this.dueMs - nowMs >= pauseMsMin;
  }

  get nowMs(): number {
    return this.stream.host.clock.monotonicMs();
  }

  hasCapacityFor(bytes: number): boolean {
    return bytes < (this.stream.offload?.capacityBytes ?? Number.POSITIVE_INFINITY);
  }

  /** How long the next message should wait before it asks again, or 0. */
  restMs(): number {
    const capacity = this.isSuspended ? undefined : this.stream.offload?.capacity();
    const isFull = capacity !== undefined && capacity.bytes <= 0;
    const restMs = isFull ? pauseMsMax : this.dueMs - this.nowMs;
    this.isAhead = capacity?.isFailing === false && restMs >= pauseMsMin;
    return this.isAhead ? Math.ceil(Math.min(restMs, pauseMsMax)) : 0;
  }

  /** For a message that has waited for the budget long enough. Undefined: it can go on. Otherwise it asks again after the promise. */
  whenRoom(): Promise<void> | undefined {
    const { offload } = this.stream;
    if (offload === undefined || this.isSuspended || mostBytesOf(offload) > 0) return undefined;
    offload.explainShortage('its publishers have to wait');
    return this.rest(pauseMsMax);
  }

  async rest(ms: number): Promise<void> {
    await this.waits.untilWoken(ms);
  }

  async restWhile(isNeeded: () => boolean, msMax: number): Promise<void> {
    const endMs = this.nowMs + msMax;
    while (isNeeded() && this.nowMs < endMs) await this.rest(pauseMsMin);
  }

  /** While it is suspended, no message waits. A leader that hands over has to finish them first. */
  suspend(isSuspended: boolean): void {
    this.isSuspended = isSuspended;
    if (isSuspended) this.waits.wake();
  }
}
