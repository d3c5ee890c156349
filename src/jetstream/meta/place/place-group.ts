/** The group of a new stream or consumer. */

import { nameHash } from '../../../base/name-hash.ts';
import { shuffled } from '../../../base/shuffled.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import { featuresOf } from '../../config/feature-keys.ts';
import type { StorageType, StreamConfig } from '../../config/stream-config.ts';
import type { Requester } from '../../context/requester.ts';
import { apiError } from '../../errors/error-table.ts';
import type {
  AssignedGroup,
  Assignment,
  ConsumerAssignment,
  StreamAssignment,
} from '../group/assignment.ts';
import { majorityOf } from '../majority.ts';
import {
  absence,
  choosePeers,
  exceedsHaAssets,
  type PeerRequirements,
  type Topology,
} from './choose-peers.ts';
import {
  among,
  consumerHaPeers,
  consumerReplicas,
  holdersOf,
  holdsConsumersBack,
  keepersFirst,
  type Peers,
  targetPeers,
} from './peer-sets.ts';
import { Refusals } from './refusals.ts';

/** So many consumers of a stream begin with their leader on the stream's leader. */
export const consumersWithLeaderMax = 8;

/** All that it takes to write assignments. */
export interface Planner extends Topology {
  /** Of this server. */
  readonly clusterName: string;
  /** With those that are only proposed. */
  consumersOf(stream: StreamAssignment): ConsumerAssignment[];
  consumerCountOf?(stream: StreamAssignment): number;
  /** Undefined: this server has no replica of the stream, or knows no leader. */
  leaderOf?(stream: StreamAssignment): PeerId | undefined;
  newId(): string;
  /** RFC 3339. */
  now(): string;
}

export function newGroupName(
  planner: Pick<Planner, 'newId'>,
  kind: Assignment['kind'],
  { peers, store }: { peers: Peers; store: StorageType },
): string {
  const shape = `R${peers.length}${store === 'file' ? 'F' : 'M'}`;
  return `${kind === 'stream' ? 'S' : 'C'}-${shape}-${nameHash(planner.newId())}`;
}

/** In random order, but those that answer before those that do not, and then those with a lower cost. */
export function presentFirst(
  topology: Topology,
  peers: Peers,
  costOf = (_id: PeerId): number => 0,
): PeerId[] {
  return shuffled(peers, topology.random).sort(
    (a, b) => absence(topology, a) - absence(topology, b) || costOf(a) - costOf(b),
  );
}

/** Throws JSInsufficientResources. */
export function checkHaAssets(
  topology: Topology,
  peers: Peers,
  cost: (id: PeerId) => number,
): void {
  if (peers.some((id) => exceedsHaAssets(topology, id, cost(id))))
    throw apiError('JSInsufficientResources');
}

/** In the first of the clusters that has room. Throws JSClusterNoPeers. */
export function chooseCluster(
  topology: Topology,
  clusters: readonly string[],
  requirements: Omit<PeerRequirements, 'cluster'>,
  refusals = new Refusals(),
): { cluster: string; peers: Peers } {
  for (const cluster of clusters) {
    const peers = choosePeers(topology, { ...requirements, cluster }, refusals);
    if (peers !== undefined) return { cluster, peers };
  }
  throw refusals.error();
}

/** That of the placement, or else the client's and those next to it. */
export function clustersFor(
  planner: Planner,
  { placement }: StreamConfig,
  client: Requester['client'],
): string[] {
  return placement?.cluster
    ? [placement.cluster]
    : [client.cluster || planner.clusterName, ...(client.alts ?? [])];
}

/** Throws JSClusterNoPeers. */
export function placeStream(
  planner: Planner,
  config: StreamConfig,
  client: Requester['client'],
): AssignedGroup {
  const count = Math.max(1, config.num_replicas);
  const requirements = {
    count,
    config,
    features: featuresOf(config),
    haCost: () => (count > 1 ? 1 : 0),
  };
  const group = {
    ...chooseCluster(planner, clustersFor(planner, config, client), requirements),
    store: config.storage,
  };
  return {
    name: newGroupName(planner, 'stream', group),
    ...group,
    preferred: firstLeaderOf(planner, group.peers),
  };
}

/** A leader has more work than a follower, so the servers take turns. */
function firstLeaderOf(topology: Topology, peers: Peers): PeerId | undefined {
  return presentFirst(topology, peers, (id) => topology.loadOf(id).leaders)[0];
}

/** On servers of its stream. Throws JSInsufficientResources. */
export function placeConsumer(
  planner: Planner,
  stream: StreamAssignment,
  config: ConsumerConfig,
): AssignedGroup {
  const hosts = consumerHosts(stream.group);
  // While the stream has fewer servers than it should, so has the consumer: it grows with the stream.
  const count = Math.min(consumerReplicas(config, stream.config), hosts.length);
  const costOf = (id: string): number => (planner.isBehind?.(id) ? 1 : 0);
  const online = presentFirst(planner, hosts, costOf).filter((id) => planner.isOnline(id));
  const isOnAll = count === hosts.length;
  if (online.length < (isOnAll ? majorityOf(count) : count))
    throw apiError('JSInsufficientResources');
  const peers = isOnAll ? hosts : keepersFirst(online, stream.group).slice(0, count);
  const store = config.mem_storage ? 'memory' : stream.config.storage;
  const group: AssignedGroup = {
    name: newGroupName(planner, 'consumer', { peers, store }),
    peers,
    store,
    cluster: stream.group.cluster,
    preferred: consumerLeaderOf(
      planner,
      stream,
      among(among(online, peers), holdersOf(stream.group)),
    ),
  };
  checkHaAssets(planner, consumerHaPeers(stream, { config, group }), () => 1);
  return group;
}

/**
 * On the stream's leader, a consumer learns of a new message one hop sooner. The leaders of streams are spread evenly, so a few
 * consumers of each stream keep the balance. Further ones go to the first of the `candidates`, which are in random order.
 */
function consumerLeaderOf(
  planner: Planner,
  stream: StreamAssignment,
  candidates: Peers,
): PeerId | undefined {
  const leader = planner.leaderOf?.(stream) ?? stream.group.preferred ?? '';
  const hasRoom = (planner.consumerCountOf?.(stream) ?? 0) < consumersWithLeaderMax;
  const isFit = candidates.includes(leader) && planner.isBehind?.(leader) !== true;
  return hasRoom && isFit ? leader : candidates[0];
}

/** Of a stream that moves: its old servers, until enough new ones have its messages. */
function consumerHosts(group: AssignedGroup): Peers {
  const { peers, desired } = group;
  if (desired?.members === undefined) return peers;
  if (desired.tnatsd_from !== undefined) return [desired.tnatsd_from];
  if (!holdsConsumersBack(group)) return among(peers, targetPeers(group));
  return desired.move && desired.origin ? among(peers, desired.origin.peers) : peers;
}
