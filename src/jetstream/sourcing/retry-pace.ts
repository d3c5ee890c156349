/**
 * Paces the requests to an origin: at most one every two seconds, and less and less often while it refuses. A
 * request that reaches nobody costs nothing, so it is repeated every second.
 */

import { backoffMs } from '../../platform/backoff.ts';
import type { Clock, Random } from '../../platform/clock.ts';

const betweenMs = 2000;
const unheardMs = 1000;
const afterRefusalMs = { first: 1000, most: 60_000 } as const;
const jitterMinMs = 100;
const jitterMs = 100;

export class RetryPace {
  private readonly clock: Clock;
  private readonly random: Random;
  private askedMs = Number.NEGATIVE_INFINITY;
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

  /** How long to wait before the next request. */
  delayMs(): number {
    const sinceMs = this.clock.monotonicMs() - this.askedMs;
    const politeMs = Math.max(0, (this.unheard > 0 ? unheardMs : betweenMs) - sinceMs);
    const refusedMs = this.fails === 0 ? 0 : backoffMs(afterRefusalMs, this.fails - 1);
    return politeMs + refusedMs + jitterMinMs + this.random.below(jitterMs);
  }
}
