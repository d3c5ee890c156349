/** Which servers of one cluster get a stream. Pure: servers and their load in, a set or the reasons out. */

import type { Feature } from '../../../base/features.ts';
import { shuffled } from '../../../base/shuffled.ts';
import type { Random } from '../../../platform/clock.ts';
import type { PeerId } from '../../../raft/words.ts';
import { reservedBytesOf } from '../../config/offload-keys.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import { majorityOf } from '../majority.ts';
import { lackOf } from './needed-features.ts';
import { hasTag, type Peer } from './peer.ts';
import { Refusals } from './refusals.ts';

/** What is assigned to a server. */
export interface Load {
  streams: number;
  /** Streams and consumers with more than one replica. */
  ha: number;
  /** The streams whose first leader it was. */
  leaders: number;
  /** What its streams reserve. */
  file: number;
  memory: number;
}

/** What the meta leader knows at one moment. */
export interface Topology {
  /** Of the meta group. */
  readonly members: readonly PeerId[];
  readonly random: Pick<Random, 'below'>;
  /** Prefix; empty: none. */
  readonly uniqueTag: string;
  /** 0 or less: no limit. */
  readonly maxHaAssets: number;
  peer(id: PeerId): Peer | undefined;
  isOnline(id: PeerId): boolean;
  /** In the meta group. */
  isCaughtUp(id: PeerId): boolean;
  /** Its streams are catching up after a restart. */
  isBehind?(id: PeerId): boolean;
  loadOf(id: PeerId): Load;
}

export interface PeerRequirements {
  readonly count: number;
  readonly cluster: string;
  readonly config: Pick<
    StreamConfig,
    'placement' | 'storage' | 'max_bytes' | 'num_replicas' | 'metadata'
  >;
  /** What the stream and its consumers have switched on. */
  readonly features?: readonly Feature[];
  /** Chosen already; they stay in front. */
  readonly existing?: readonly PeerId[];
  readonly ignored?: readonly PeerId[];
  /** The HA assets that a server would gain; without it the limit does not hold. */
  readonly haCost?: (id: PeerId) => number;
}

/** 0: it answers and has all assignments; 1: it lags; 2: it is offline. */
export function absence(topology: Topology, id: PeerId): number {
  if (!topology.isOnline(id)) return 2;
  return topology.isCaughtUp(id) ? 0 : 1;
}

export function exceedsHaAssets(topology: Topology, id: PeerId, cost: number): boolean {
  return (
    topology.maxHaAssets > 0 && cost > 0 && topology.loadOf(id).ha + cost > topology.maxHaAssets
  );
}

/** Undefined: too few fit, and `refusals` has the reasons. Offline servers are taken as long as a majority is online. */
export function choosePeers(
  topology: Topology,
  requirements: PeerRequirements,
  refusals: Refusals,
): PeerId[] | undefined {
  const { count, existing = [] } = requirements;
  if (existing.length >= count) return existing.slice(0, count);
  if (requirements.cluster === '' || topology.members.length === 0) {
    refusals.add(
      requirements.cluster === '' ? 'miscellaneous issue' : 'jetstream not enabled in cluster',
    );
    return undefined;
  }
  const fitting = topology.members.filter((id) => fits(topology, requirements, id, refusals));
  const found = withUniqueTags(
    topology,
    requirements,
    bestFirst(topology, requirements, fitting),
    refusals,
  );
  if (existing.length + found.length < count) return undefined;
  if (existing.length + found.filter((id) => topology.isOnline(id)).length < majorityOf(count)) {
    refusals.add('peer offline');
    return undefined;
  }
  return [...existing, ...found].slice(0, count);
}

/** Whether one server may be added to the existing ones. If not, `refusals` has the reason. */
export function mayJoin(
  topology: Topology,
  id: PeerId,
  requirements: PeerRequirements,
  refusals = new Refusals(),
): boolean {
  if (!topology.isOnline(id)) return refusals.add('peer offline');
  return (
    fits(topology, requirements, id, refusals) &&
    withUniqueTags(topology, requirements, [id], refusals).length > 0
  );
}

function fits(
  topology: Topology,
  requirements: PeerRequirements,
  id: PeerId,
  refusals: Refusals,
): boolean {
  const { placement, storage } = requirements.config;
  const peer = topology.peer(id);
  if (peer === undefined) return refusals.add('peer offline');
  if (peer.cluster !== requirements.cluster) return false;
  if (peer.free === undefined) return refusals.add('peer offline');
  if (requirements.ignored?.includes(id) || requirements.existing?.includes(id)) return false;
  if (hasTag(peer, '!jetstream')) return refusals.add('exclude tag set');
  const unmet = placement?.tags?.find((tag) =>
    tag.startsWith('!') ? hasTag(peer, tag.slice(1)) : !hasTag(peer, tag),
  );
  if (unmet !== undefined) return refusals.addTag(unmet);
  const lack = lackOf(peer, requirements.features ?? []);
  if (lack !== undefined) return refusals.addLack(lack);
  // What a server has reported lacks the streams that were assigned since.
  const unreserved =
    (peer.limits?.[storage] ?? Number.POSITIVE_INFINITY) - topology.loadOf(id)[storage];
  const reserved = reservedBytesOf(requirements.config);
  if (reserved > 0n && reserved > Math.min(peer.free[storage], unreserved))
    return refusals.add('insufficient storage');
  return (
    !exceedsHaAssets(topology, id, requirements.haCost?.(id) ?? 0) ||
    refusals.add('miscellaneous issue')
  );
}

/**
 * Room within a tenth of the largest counts as equal. It is told every 10 s only: to the byte, all streams that are
 * made in between would go to one server.
 */
function bestFirst(
  topology: Topology,
  { config }: PeerRequirements,
  ids: readonly PeerId[],
): PeerId[] {
  const weighed = shuffled(ids, topology.random).map((id) => {
    const { streams, ha } = topology.loadOf(id);
    const free = topology.peer(id)!.free![config.storage];
    return { id, away: absence(topology, id), ha: config.num_replicas > 1 ? ha : 0, free, streams };
  });
  const plenty = 0.9 * Math.max(...weighed.map(({ free }) => free));
  for (const one of weighed) one.free = Math.min(one.free, plenty);
  return weighed
    .sort((a, b) => a.away - b.away || a.ha - b.ha || b.free - a.free || a.streams - b.streams)
    .map(({ id }) => id);
}

/** The first one of each value of `unique_tag`, unless the placement itself names such a tag. */
function withUniqueTags(
  topology: Topology,
  requirements: PeerRequirements,
  ids: PeerId[],
  refusals: Refusals,
): PeerId[] {
  const isUnique = (tag: string): boolean => tag.startsWith(topology.uniqueTag);
  const isNamed = requirements.config.placement?.tags?.some((tag) =>
    isUnique(tag.replace(/^!/, '')),
  );
  if (topology.uniqueTag === '' || isNamed) return ids;
  const tagOf = (id: PeerId) => topology.peer(id)?.tags.find(isUnique);
  const taken = new Set(requirements.existing?.map(tagOf));
  return ids.filter((id) => {
    const tag = tagOf(id);
    if (tag === undefined || taken.has(tag)) return refusals.add('server tag not unique');
    taken.add(tag);
    return true;
  });
}
