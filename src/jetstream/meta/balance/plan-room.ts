/** Where a replica may go: the rules of placement, together with what the moves of one plan take up. */

import type { PeerId } from '../../../raft/words.ts';
import { reservedBytesOf } from '../../config/offload-keys.ts';
import { mayJoin, type Topology } from '../place/choose-peers.ts';
import { Loads } from '../place/peer-loads.ts';
import { type Peers, without } from '../place/peer-sets.ts';
import { balanceRules } from './balance-rules.ts';
import type { LoadedStream } from './plan-types.ts';

const haCostOf = ({ groups }: LoadedStream): number =>
  groups.filter(({ peers }) => peers.length > 1).length;

export class PlanRoom {
  private readonly topology: Topology;
  private readonly taken = new Loads();

  constructor(topology: Topology) {
    this.topology = topology;
  }

  fits(stream: LoadedStream, from: PeerId, to: PeerId): boolean {
    const { config, features = [], ignored = [] } = stream.requirements;
    const { storage } = config;
    const { peers } = stream.groups[0]!;
    const peer = this.topology.peer(to);
    if (peer?.free === undefined) return false;
    const taken = this.taken.of(to);
    const reserve = balanceRules.reserveShare * (peer.limits?.[storage] ?? 0);
    if (sizeOf(stream) + taken[storage] + reserve > peer.free[storage]) return false;
    const cost = haCostOf(stream);
    return mayJoin(this.topology, to, {
      count: peers.length,
      cluster: this.topology.peer(from)?.cluster ?? '',
      config,
      features,
      ignored,
      existing: without(peers, [from]),
      haCost: () => cost && cost + taken.ha,
    });
  }

  /**
   * Returns a function that leaves out the targets which not even an empty stream of the same kind could use. It remembers its
   * results, because thousands of streams that fit nowhere would otherwise each try every server.
   */
  narrowing(from: PeerId, targets: Peers): (stream: LoadedStream) => Peers {
    const { topology } = this;
    const known = new Map<string, Peers>();
    const uniqueTagOf = (peer: PeerId) =>
      topology.uniqueTag &&
      topology.peer(peer)?.tags.find((tag) => tag.startsWith(topology.uniqueTag));
    return (stream) => {
      const { config, features = [] } = stream.requirements;
      const group = stream.groups[0]!;
      const uniqueTags = group.peers.map(uniqueTagOf);
      const key = JSON.stringify([config.placement?.tags, config.storage, features, uniqueTags]);
      if (!known.has(key)) {
        const requirements = { config: { ...config, max_bytes: -1n }, features };
        const empty = { ...stream, groups: [group], bytes: 0, requirements };
        known.set(
          key,
          targets.filter((to) => group.peers.includes(to) || this.fits(empty, from, to)),
        );
      }
      return known.get(key)!;
    };
  }

  take(stream: LoadedStream, to: PeerId): void {
    const { storage } = stream.requirements.config;
    this.taken.add(to, { ha: haCostOf(stream), [storage]: sizeOf(stream) });
  }
}

function sizeOf({ bytes, requirements }: LoadedStream): number {
  return Math.max(bytes, Number(reservedBytesOf(requirements.config)));
}
