/**
 * The allowance of one rate limit. A message may pass while any bytes are left, and is then paid in full. So a message that is larger
 * than the whole bucket leaves a debt. Those who have to wait get their turns in order.
 */
import type { RateLimit } from '../../auth/rate-limit.ts';
import type { Clock, Timer, Timers } from '../../platform/clock.ts';

export interface BucketParts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Pick<Timers, 'after'>;
}

export interface Waiter {
  /** The bucket has allowance now. The waiter may use its share of it before this returns. */
  onTurn(bucket: TokenBucket): void;
}

/** Waiters are not woken more often than this. */
const tickMs = 20;
/** So that a burst of many waiters does not make one turn of the event loop long. */
const turnsPerTick = 256;

export class TokenBucket {
  readonly limit: RateLimit;
  private readonly parts: BucketParts;
  /** The allowance that one message uses, in milliseconds. */
  private readonly msgMs: number;
  /** The allowance of each kind is kept as the time up to which it is spent. */
  private msgsSpentMs = Number.NEGATIVE_INFINITY;
  private bytesSpentMs = Number.NEGATIVE_INFINITY;
  private readonly waiters = new Set<Waiter>();
  private serving: Waiter | undefined = undefined;
  /** The allowance that is kept for the waiters behind the one that is being served. */
  private reservedMs = 0;
  private timer: Timer | undefined = undefined;

  constructor(limit: RateLimit, parts: BucketParts) {
    this.limit = limit;
    this.parts = parts;
    this.msgMs = limit.msgsPerSecond > 0 ? 1000 / limit.msgsPerSecond : 0;
  }

  /** How long it takes until a message may pass; 0 or less if one may now. */
  waitMs(nowMs: number): number {
    return Math.max(this.msgsSpentMs + this.msgMs, this.bytesSpentMs) - nowMs;
  }

  /** How long it takes until the bucket is full again. */
  refillMs(nowMs: number): number {
    return this.waitMs(nowMs) + this.limit.burstMs;
  }

  get hasWaiters(): boolean {
    return this.waiters.size > 0;
  }

  /** No caller overtakes those that are waiting. */
  admits(waiter: Waiter, nowMs: number): boolean {
    if (this.serving === waiter) return this.waitMs(nowMs) <= -this.reservedMs;
    return this.waitMs(nowMs) <= 0 && this.waiters.size === 0;
  }

  charge(bytes: number, nowMs: number): void {
    const { bytesPerSecond, burstMs } = this.limit;
    const { msgMs } = this;
    const fullMs = nowMs - burstMs;
    // The bucket holds at least one message.
    if (msgMs > 0)
      this.msgsSpentMs = Math.max(this.msgsSpentMs, Math.min(fullMs, nowMs - msgMs)) + msgMs;
    if (bytesPerSecond > 0)
      this.bytesSpentMs = Math.max(this.bytesSpentMs, fullMs) + (bytes * 1000) / bytesPerSecond;
  }

  enqueue(waiter: Waiter): void {
    this.waiters.add(waiter);
    if (this.serving === undefined) this.arm(tickMs);
  }

  dequeue(waiter: Waiter): void {
    this.waiters.delete(waiter);
    if (this.waiters.size > 0) return;
    this.timer?.clear();
    this.timer = undefined;
  }

  private arm(leastMs: number): void {
    const { clock, timers } = this.parts;
    if (this.waiters.size === 0) return;
    this.timer ??= timers.after(
      Math.max(leastMs, Math.ceil(this.waitMs(clock.monotonicMs()))),
      () => this.serve(),
    );
  }

  private serve(): void {
    this.timer = undefined;
    const nowMs = this.parts.clock.monotonicMs();
    // A waiter that needs more goes to the end of the queue, and is not served twice.
    const isCutShort = this.waiters.size > turnsPerTick;
    let turns = Math.min(this.waiters.size, turnsPerTick);
    for (const waiter of this.waiters) {
      if (turns-- === 0 || this.waitMs(nowMs) > 0) break;
      this.waiters.delete(waiter);
      this.serving = waiter;
      this.reservedMs = (-this.waitMs(nowMs) * turns) / (turns + 1);
      waiter.onTurn(this);
    }
    this.serving = undefined;
    this.arm(isCutShort && this.waitMs(nowMs) <= 0 ? 1 : tickMs);
  }
}
