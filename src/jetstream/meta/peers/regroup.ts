/** What an update means for the group of a stream or consumer: it is scaled, moved, or stays. All throw ApiError. */

import type { PeerId } from '../../../raft/words.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import type { Placement, StreamConfig } from '../../config/stream-config.ts';
import type { Requester } from '../../context/requester.ts';
import { apiError } from '../../errors/error-table.ts';
import {
  type AssignedGroup,
  type ConsumerAssignment,
  isReplicated,
  type StreamAssignment,
} from '../group/assignment.ts';
import { choosePeers, mayJoin, type PeerRequirements } from '../place/choose-peers.ts';
import { neededFeatures } from '../place/needed-features.ts';
import { loadsOfStream } from '../place/peer-loads.ts';
import {
  among,
  consumerHaPeers,
  consumerReplicas,
  type Peers,
  targetPeers,
  union,
  without,
} from '../place/peer-sets.ts';
import {
  checkHaAssets,
  chooseCluster,
  clustersFor,
  type Planner,
  presentFirst,
} from '../place/place-group.ts';
import { Refusals } from '../place/refusals.ts';
import { aimAt, namedFor, withGroup } from './desired-group.ts';
import { followStream, hostsOf } from './follow-stream.ts';
import { withWayBack } from './old-copies.ts';

export function regroupStream(
  planner: Planner,
  old: StreamAssignment,
  config: StreamConfig,
  client: Requester['client'],
): AssignedGroup {
  const isScaled = config.num_replicas !== old.config.num_replicas;
  const isRetained = config.retention !== old.config.retention;
  if (
    config.placement !== undefined &&
    placementKey(config.placement) !== placementKey(old.config.placement)
  ) {
    if (isScaled || isRetained) throw apiError('JSStreamMoveAndScale');
    checkMovable(old);
    const request = requirementsOf(planner, old, config);
    return moved(
      planner,
      old,
      chooseCluster(planner, clustersFor(planner, config, client), request),
    );
  }
  const { desired } = old.group;
  if ((isScaled || isRetained) && desired?.move) throw apiError('JSStreamMoveInProgress');
  const group = isScaled
    ? scaled(planner, old, config, client)
    : {
        ...old.group,
        preferred: undefined,
        desired: desired && { ...desired, cancel_move: false },
      };
  return isRetained
    ? withRetention(planner, old, { ...old, config, group })
    : withOrigin(group, old);
}

function placementKey({ cluster = '', tags = [], preferred = '' }: Placement = {}): string {
  return JSON.stringify([cluster, tags, preferred]);
}

function checkMovable({ group: { desired } }: StreamAssignment): void {
  if (desired === undefined) return;
  throw apiError(desired.move ? 'JSStreamMoveInProgress' : 'JSStreamReconfigureInProgress');
}

function moved(
  planner: Planner,
  old: StreamAssignment,
  to: { cluster: string; peers: Peers; tnatsd_to?: PeerId },
): AssignedGroup {
  const group = aimAt(planner, old.group, { ...to, move: true });
  return withOrigin(withWayBack(planner, old.group, group), old);
}

function requirementsOf(
  planner: Planner,
  old: StreamAssignment,
  config: StreamConfig,
): Required<Pick<PeerRequirements, 'count' | 'config' | 'features' | 'haCost'>> {
  const features = neededFeatures(config, planner.consumersOf(old));
  return { count: config.num_replicas, config, features, haCost: haCostOf(planner, old, config) };
}

/** What a server gains with the stream and its consumers, beyond what it has of them. */
function haCostOf(
  planner: Planner,
  old: StreamAssignment,
  config: StreamConfig,
): (id: PeerId) => number {
  if (config.num_replicas <= 1) return () => 0;
  const consumers = planner.consumersOf(old);
  const cost = 1 + consumers.filter((one) => consumerReplicas(one.config, config) > 1).length;
  const had = loadsOfStream(old, consumers);
  return (id) => cost - had.of(id).ha;
}

function scaled(
  planner: Planner,
  old: StreamAssignment,
  config: StreamConfig,
  client: Requester['client'],
): AssignedGroup {
  const { group } = old;
  const count = config.num_replicas;
  const existing = (group.desired ?? group).peers;
  // Which of them stay is chosen by the group's leader, which knows who has what.
  if (count <= existing.length) return aimAt(planner, group, { peers: existing, scale_down: true });
  const request = requirementsOf(planner, old, config);
  if (old.config.num_replicas <= 1) checkHaAssets(planner, existing, request.haCost);
  const cluster = group.cluster || clustersFor(planner, config, client)[0]!;
  const aim = chooseCluster(planner, [cluster], { ...request, existing });
  return aimAt(planner, namedFor(planner, old, aim.peers), aim);
}

/** The first of several changes says what a cancellation goes back to. */
function withOrigin(
  group: AssignedGroup,
  old: StreamAssignment,
  { ofRetention = false } = {},
): AssignedGroup {
  const { desired } = group;
  if (desired === undefined) return group;
  const { peers, cluster } = old.group.desired ?? old.group;
  const { num_replicas: replicas, placement } = old.config;
  const origin = desired.origin ?? { peers, cluster, replicas, placement };
  const retention = desired.origin?.retention ?? (ofRetention ? old.config.retention : undefined);
  return { ...group, desired: { ...desired, origin: { ...origin, retention } } };
}

/** The new retention holds once all consumers are where it needs them. */
function withRetention(
  planner: Planner,
  old: StreamAssignment,
  next: StreamAssignment,
): AssignedGroup {
  const { group } = next;
  const consumers = planner.consumersOf(old);
  const before = loadsOfStream(old, consumers);
  const after = loadsOfStream(next, consumers);
  checkHaAssets(planner, targetPeers(group), (id) => after.of(id).ha - before.of(id).ha);
  if (group.desired !== undefined) return withOrigin(group, old, { ofRetention: true });
  if (!isReplicated(group) || followStream(planner, next).isDone) return group;
  return withOrigin(aimAt(planner, group, { peers: group.peers }), old, { ofRetention: true });
}

/** Off one server, onto another one with these tags; if its cluster has none, as a whole into another cluster. */
export function moveOff(
  planner: Planner,
  old: StreamAssignment,
  from: PeerId,
  moreTags: readonly string[],
): AssignedGroup {
  checkMovable(old);
  const { peers: now, cluster = '' } = old.group;
  const tags = [...(old.config.placement?.tags ?? []), ...moreTags];
  const config = { ...old.config, placement: { tags } };
  const request = requirementsOf(planner, old, config);
  const refusals = new Refusals();
  const peers = choosePeers(
    planner,
    { ...request, cluster, existing: without(now, [from]), ignored: [from] },
    refusals,
  );
  if (peers !== undefined) return moved(planner, old, { cluster, peers });
  const clusters = new Set(planner.members.map((id) => planner.peer(id)?.cluster || cluster));
  clusters.delete(cluster);
  return moved(planner, old, chooseCluster(planner, [...clusters], request, refusals));
}

/** Moves one replica to a named server of the same cluster. */
export function moveTo(
  planner: Planner,
  old: StreamAssignment,
  from: PeerId,
  to: PeerId,
): AssignedGroup {
  checkMovable(old);
  const { peers } = old.group;
  const cluster = old.group.cluster || (planner.peer(from)?.cluster ?? '');
  if (peers.includes(to)) throw apiError('JSClusterNoPeers', 'that server already has a replica');
  const existing = without(peers, [from]);
  const request = requirementsOf(planner, old, old.config);
  // Only such a server reports how far the move has come.
  const features = [...request.features, 'balance' as const];
  const refusals = new Refusals();
  if (!mayJoin(planner, to, { ...request, features, cluster, existing }, refusals))
    throw refusals.error();
  return moved(planner, old, { cluster, peers: [...existing, to], tnatsd_to: to });
}

/** Back to where, and to what, it was before it began to change. */
export function cancelChange(planner: Planner, old: StreamAssignment): StreamAssignment {
  const origin = old.group.desired?.origin;
  if (origin === undefined) throw apiError('JSStreamReconfigureNotInProgress');
  const { cluster, replicas, placement, retention = old.config.retention } = origin;
  const peers = among(origin.peers, planner.members);
  if (peers.length === 0) throw apiError('JSPeerRemap');
  const group = aimAt(planner, old.group, {
    peers,
    cluster,
    cancel_move: true,
    tnatsd_from: old.group.desired?.tnatsd_from,
  });
  return {
    ...withGroup(old, group),
    config: { ...old.config, num_replicas: replicas, placement, retention },
  };
}

export function regroupConsumer(
  planner: Planner,
  stream: StreamAssignment,
  old: ConsumerAssignment,
  config: ConsumerConfig,
): AssignedGroup {
  const { group } = old;
  const count = consumerReplicas(config, stream.config);
  if (count === consumerReplicas(old.config, stream.config)) return group;
  if (count < group.peers.length)
    return aimAt(planner, group, { peers: group.peers, scale_down: true });
  const hosts = hostsOf(planner, stream);
  if (hosts.length < count) throw apiError('JSConsumerReplicasExceedsStream');
  const peers = union(group.peers, presentFirst(planner, hosts)).slice(0, count);
  checkHaAssets(planner, without(peers, consumerHaPeers(stream, old)), () => 1);
  return aimAt(planner, namedFor(planner, old, peers), { peers });
}
