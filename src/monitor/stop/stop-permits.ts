/**
 * Keeps two servers from both passing the check before a stop. A server that has passed holds a _permit_ for a while, and the checks
 * of other servers count it as stopped.
 *
 * A server first _claims_ its permit, and then asks all others for their permits and claims. So of two servers that check at the same
 * time, at least one sees the other. Each server keeps its own permits: they end with its process, and no election can lose them.
 */
import { countOf, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import type { Clock } from '../../platform/clock.ts';

/** Enough for the command that stops the server to follow the check. From then on its health shows that it is stopping. */
export const permitMs = 60_000;

/** An item of `stop_permits` in the health that servers send each other. */
export interface ReportedPermit {
  /** The servers that would stop: the holder, or all servers of its machine. */
  readonly peers: readonly string[];
  /** 0 while it is only claimed. */
  readonly left_ms: number;
}

export interface Claim {
  grant(): void;
  /** Withdraws the claim. A permit that was granted stays until it expires. */
  end(): void;
}

export class StopPermits {
  private readonly clock: Clock;
  private readonly claims = new Set<readonly string[]>();
  /** When the permit for each server expires. */
  private readonly endsMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  claim(peers: readonly string[]): Claim {
    const own = [...peers];
    this.claims.add(own);
    return {
      grant: () => {
        for (const peer of own) this.endsMs.set(peer, this.clock.monotonicMs() + permitMs);
      },
      end: () => void this.claims.delete(own),
    };
  }

  report(): ReportedPermit[] {
    const permits = [...this.claims].map((peers) => ({ peers, left_ms: 0 }));
    for (const [peer, endMs] of this.endsMs) {
      const left_ms = Math.ceil(endMs - this.clock.monotonicMs());
      if (left_ms > 0) permits.push({ peers: [peer], left_ms });
      else this.endsMs.delete(peer);
    }
    return permits;
  }
}

const permitsByServer = new WeakMap<object, StopPermits>();

export function permitsOf(context: { readonly clock: Clock }): StopPermits {
  if (!permitsByServer.has(context)) permitsByServer.set(context, new StopPermits(context.clock));
  return permitsByServer.get(context)!;
}

export function decodePermits(permits: unknown): ReportedPermit[] {
  return listOf(permits)
    .map(objectOf)
    .map(({ peers, left_ms }) => ({
      peers: listOf(peers).map((peer) => textOf(peer)),
      left_ms: countOf(left_ms),
    }));
}

/** Why a group cannot rely on a server that this permit names. */
export function permitError({ left_ms }: ReportedPermit): string {
  return left_ms === 0
    ? 'it is asking for a permit to stop too'
    : `it has a permit to stop for another ${Math.ceil(left_ms / 1000)} s`;
}
