/**
 * Decides from one delay a second whether this server is slow, and which servers should lead in its place. Three rules keep leaders
 * from going back and forth:
 *
 * - A server judges itself by its median, but offers itself to the others with a higher percentile. So when all servers become
 *   slow together, each has withdrawn its offer before another one looks for it.
 * - Only a server that is much faster counts as better.
 * - A server that has given up its leaders makes no offer for a while, which doubles each time. Its own leaders may have made it slow.
 */
import type { PeerId } from '../../../raft/words.ts';

export const slownessRules = {
  samples: 15,
  /** A server offers itself with the delay that only so many of its samples exceed. */
  samplesAboveOffer: 2,
  /** A server is slow from this median on, until it has fallen to half of that. */
  slowMs: 250,
  /** A better server has at most this share of the delay, and half of `slowMs`. */
  betterShare: 1 / 4,
  restMs: { first: 60_000, most: 3_600_000 },
} as const;

export interface Offer {
  readonly peer: PeerId;
  /** Undefined: it makes none. */
  readonly offerMs: number | undefined;
}

export class Slowness {
  medianMs = 0;
  /** What the other servers are told. Undefined while it rests. */
  offerMs: number | undefined;
  /** The servers that should lead instead. It is empty while this one is to keep its leaders. */
  better: readonly PeerId[] = [];
  private readonly samples: number[] = new Array(slownessRules.samples).fill(0);
  private isSlow = false;
  private restMs = 0;
  private restsUntilMs = Number.NEGATIVE_INFINITY;

  /** `allowanceMs`: how much longer everything may take on this server. */
  note(delayMs: number, offers: readonly Offer[], nowMs: number, allowanceMs = 0): void {
    const { samples } = this;
    samples.shift();
    samples.push(delayMs);
    const descending = samples.toSorted((a, b) => b - a);
    this.medianMs = descending[samples.length >> 1]!;
    const slowMs = slownessRules.slowMs + allowanceMs;
    this.isSlow = this.medianMs >= (this.isSlow ? slowMs / 2 : slowMs);
    const betterMs = Math.min(slowMs / 2, this.medianMs * slownessRules.betterShare);
    const better = this.isSlow
      ? offers.filter(({ offerMs }) => offerMs !== undefined && offerMs <= betterMs)
      : [];
    if (better.length > 0) this.rest(nowMs);
    this.better = better.map(({ peer }) => peer);
    this.offerMs =
      nowMs < this.restsUntilMs ? undefined : descending[slownessRules.samplesAboveOffer];
  }

  private rest(nowMs: number): void {
    const { first, most } = slownessRules.restMs;
    if (nowMs > this.restsUntilMs + most) this.restMs = first;
    else if (this.better.length === 0) this.restMs = Math.min(2 * this.restMs, most);
    this.restsUntilMs = nowMs + this.restMs;
  }
}
