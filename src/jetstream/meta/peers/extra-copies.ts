/**
 * The copies on this server that a stream has beyond its replicas, because it moves. They do not count towards the limits of its
 * account. Otherwise a move would make the account refuse messages.
 */
import type { Clock } from '../../../platform/clock.ts';
import type { PeerId } from '../../../raft/words.ts';
import { tierName } from '../../context/account-tiers.ts';
import type { Stream } from '../../local/stream.ts';
import type { LocalAsset } from '../cluster-part.ts';
import type { StreamAssignment } from '../group/assignment.ts';
import { among, union, without } from '../place/peer-sets.ts';
import type { HeldBytes } from '../usage-report.ts';

/** The old server needs a moment to delete its copy, and to report that. */
const overlapMs = 1000;

/** The copies that it had before count, because they are whole. */
function isExtra({ group: { peers, desired }, config }: StreamAssignment, peer: PeerId): boolean {
  if (desired === undefined || desired.scale_down) return false;
  const before = desired.origin?.peers ?? without(peers, desired.peers);
  const count = Math.max(config.num_replicas, desired.origin?.replicas ?? 0);
  return among(union(union(before, desired.peers), peers), peers).indexOf(peer) >= count;
}

/** Of one account. */
export class ExtraCopies {
  private readonly self: PeerId;
  private readonly clock: Clock;
  private readonly untilMs = new Map<Stream, number>();

  constructor(self: PeerId, clock: Clock) {
    this.self = self;
    this.clock = clock;
  }

  get isEmpty(): boolean {
    return this.untilMs.size === 0;
  }

  follow({ assignment, stream }: LocalAsset, isGone: boolean): void {
    if (assignment.kind !== 'stream') return;
    if (!isGone && isExtra(assignment, this.self)) this.untilMs.set(stream, Infinity);
    else if (this.untilMs.get(stream) === Infinity)
      this.untilMs.set(stream, this.clock.monotonicMs() + overlapMs);
  }

  /** `held` without these copies. An empty `tier` means all. */
  deduct(held: HeldBytes, tier: string): HeldBytes {
    let { memory, store } = held;
    for (const [stream, untilMs] of this.untilMs) {
      const { num_replicas, storage } = stream.config;
      if (untilMs <= this.clock.monotonicMs()) this.untilMs.delete(stream);
      else if (tier !== '' && tier !== tierName(num_replicas)) continue;
      else if (storage === 'memory') memory -= stream.countedBytes;
      else store -= stream.countedBytes;
    }
    return { memory: Math.max(0, memory), store: Math.max(0, store) };
  }
}
