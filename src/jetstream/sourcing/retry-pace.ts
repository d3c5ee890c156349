/**
 * Paces the requests to an origin: at most one every two seconds, and less and less often while it refuses. A
 * request that reaches nobody costs nothing, so it is repeated every second.
 *
 * For a while after a change of leader the pace is _eager_. The origin is about to serve again, and a request may get lost until
 * then, so it is repeated soon. The intervals grow with the time since the change, which bounds the load from many sources.
 */

import { backoffMs } from '../../platform/backoff.ts';
import type { Clock, Random } from '../../platform/clock.ts';

const betweenMs = 2000;
const unheardMs = 1000;
const afterRefusalMs = { first: 1000, most: 60_000 } as const;
const jitterMinMs = 100;
const jitterMs = 100;
const eagerMs = { lasts: 15_000, delay: 20, response: 300 } as const;

export class RetryPace {
  private readonly clock: Clock;
  private readonly random: Random;
  private askedMs = Number.NEGATIVE_INFINITY;
  private changedMs = Number.NEGATIVE_INFINITY;
  /** How long the last response took. */
  private tookMs: number | undefined;
  /** The number of failures in a row. */
  fails = 0;
  /** The number of requests in a row that had no receiver. */
  unheard = 0;

  constructor(clock: Clock, random: Random) {
    this.clock = clock;
    this.random = random;
  }

  /** Records that a request was sent to this many receivers. */
  asked(receivers: number): void {
    this.unheard = receivers === 0 ? this.unheard + 1 : 0;
    this.askedMs = this.clock.monotonicMs();
  }

  onResponse(): void {
    this.tookMs = this.clock.monotonicMs() - this.askedMs;
  }

  /** The origin or the copy has another leader, or will have one soon. */
  beginEager(): void {
    this.changedMs = this.clock.monotonicMs();
    this.fails = 0;
  }

  endEager(): void {
    this.changedMs = Number.NEGATIVE_INFINITY;
  }

  get isEager(): boolean {
    return this.sinceChangeMs < eagerMs.lasts;
  }

  private get sinceChangeMs(): number {
    return this.clock.monotonicMs() - this.changedMs;
  }

  /** How long an eager request is waited for. That doubles each time while the speed of the link is unknown. */
  get eagerResponseMs(): number {
    const { tookMs, sinceChangeMs } = this;
    if (tookMs === undefined) return eagerMs.response + sinceChangeMs;
    return eagerMs.response + 2 * tookMs + sinceChangeMs / 4;
  }

  /** How long to wait before the next request. */
  delayMs(): number {
    if (this.isEager) return eagerMs.delay + this.sinceChangeMs / 8;
    const sinceMs = this.clock.monotonicMs() - this.askedMs;
    const politeMs = Math.max(0, (this.unheard > 0 ? unheardMs : betweenMs) - sinceMs);
    const refusedMs = this.fails === 0 ? 0 : backoffMs(afterRefusalMs, this.fails - 1);
    return politeMs + refusedMs + jitterMinMs + this.random.below(jitterMs);
  }
}
