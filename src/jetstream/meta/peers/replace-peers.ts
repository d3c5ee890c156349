/**
 * Other servers in the place of some. A peer is either dropped at once, with what it has, or evacuated: it stays until
 * its successor has everything.
 *
 * nats-server drops whatever it is told to, and makes a stream anew, empty, when that was its last copy. Here a peer
 * whose data is needed is evacuated instead, and a stream whose last copy is away waits for it.
 */
import type { PeerId } from '../../../raft/words.ts';
import type {
  AssignedGroup,
  Assignment,
  ConsumerAssignment,
  MetaOp,
  StreamAssignment,
} from '../group/assignment.ts';
import { absence, choosePeers, type Topology } from '../place/choose-peers.ts';
import { neededFeatures } from '../place/needed-features.ts';
import {
  among,
  consumerReplicas,
  holdersOf,
  involvedPeers,
  isSameSet,
  mayLackConfirmed,
  type Peers,
  targetPeers,
  union,
  without,
} from '../place/peer-sets.ts';
import { type Planner, presentFirst } from '../place/place-group.ts';
import { Refusals } from '../place/refusals.ts';
import { aimAt, dropPeers, withGroup } from './desired-group.ts';
import { followStream, hostsOf } from './follow-stream.ts';
import { withWayBack } from './old-copies.ts';

export type Parting = 'drop' | 'evacuate';

export const isPresent = (topology: Topology, peer: PeerId): boolean =>
  topology.members.includes(peer) && absence(topology, peer) === 0;

/** Whether dropping the peer would lose something that can still be saved. */
function isNeededBy(topology: Topology, { kind, group }: Assignment, peer: PeerId): boolean {
  const holders = holdersOf(group);
  if (!holders.includes(peer)) return false;
  const others = without(holders, [peer]);
  if (!isPresent(topology, peer))
    return others.length === 0 && kind === 'stream' && group.store === 'file';
  // What a majority has confirmed must be with one of those who stay, and are there.
  const present = others.filter((id) => isPresent(topology, id)).length;
  // A crash erases a copy in memory, and one of them may have crashed too recently to be noticed.
  return mayLackConfirmed(group, group.store === 'memory' ? present - 1 : present);
}

/** By the stream, or by one of its consumers. */
export function isNeeded(planner: Planner, stream: StreamAssignment, peer: PeerId): boolean {
  return [stream, ...planner.consumersOf(stream)].some((one) => isNeededBy(planner, one, peer));
}

/** As many as it should have, or as can be found. */
function filledUp(planner: Planner, stream: StreamAssignment, leaving: Peers): Peers {
  const { group, config } = stream;
  const features = neededFeatures(config, planner.consumersOf(stream));
  const { peers, cluster = '' } = group.desired ?? group;
  const existing = without(peers, leaving);
  const ignored = union(leaving, group.excluded ?? []);
  for (let count = config.num_replicas; count > existing.length; count--) {
    const chosen = choosePeers(
      planner,
      { count, cluster, config, features, existing, ignored },
      new Refusals(),
    );
    if (chosen !== undefined) return chosen;
  }
  return existing;
}

/** Undefined: nothing would change, or nobody would be left. */
function replaced(
  planner: Planner,
  { kind, group }: Assignment,
  peers: Peers,
  dropped: Peers,
): AssignedGroup | undefined {
  const isSame =
    isSameSet(peers, (group.desired ?? group).peers) && among(group.peers, dropped).length === 0;
  if (isSame || peers.length === 0) return undefined;
  return dropPeers(
    planner,
    kind,
    aimAt(planner, group, { peers, scale_down: group.desired?.scale_down }),
    dropped,
  );
}

/** Its group may have fewer peers than it should. Undefined: nothing can be done. */
export function replaceInStream(
  planner: Planner,
  stream: StreamAssignment,
  peer: PeerId,
  how: Parting,
): StreamAssignment | undefined {
  const peers = filledUp(planner, stream, [peer]);
  const isDropped = how === 'drop' && !isNeeded(planner, stream, peer);
  const group = replaced(planner, stream, peers, isDropped ? [peer] : []);
  // Else healing would bring it back.
  const excluded =
    peers.length < stream.config.num_replicas
      ? union(stream.group.excluded ?? [], [peer])
      : undefined;
  return group && withGroup(stream, { ...withWayBack(planner, stream.group, group), excluded });
}

/** By another server of its stream. Undefined: there is none. */
export function replaceInConsumer(
  planner: Planner,
  stream: StreamAssignment,
  consumer: ConsumerAssignment,
  peer: PeerId,
  how: Parting,
): ConsumerAssignment | undefined {
  const before = (consumer.group.desired ?? consumer.group).peers;
  const hosts = presentFirst(planner, hostsOf(planner, stream));
  const peers = without(union(before, hosts), [peer]).slice(0, before.length);
  if (peers.length < consumerReplicas(consumer.config, stream.config)) return undefined;
  const isDropped = how === 'drop' && !isNeededBy(planner, consumer, peer);
  const group = replaced(planner, consumer, peers, isDropped ? [peer] : []);
  return group && withGroup(consumer, group);
}

/** All servers that have its messages were removed from the cluster. */
export function isStranded(topology: Topology, { group }: StreamAssignment): boolean {
  return group.store === 'file' && among(holdersOf(group), topology.members).length === 0;
}

/** Drops peers that were removed from the cluster, and finds those that the stream lacks. */
export function healStream(planner: Planner, stream: StreamAssignment): MetaOp[] {
  const removed = without(involvedPeers(stream.group), planner.members);
  const found = filledUp(planner, stream, removed);
  // A move without a target stays pending. The removed peers are dropped all the same, because the others need a quorum.
  const isPending = found.length === 0 && without(holdersOf(stream.group), removed).length > 0;
  const group = replaced(planner, stream, isPending ? targetPeers(stream.group) : found, removed);
  const excluded = among(stream.group.excluded ?? [], planner.members);
  if (group !== undefined) return withConsumers(planner, withGroup(stream, { ...group, excluded }));
  // A server that was removed may come again, as a new one.
  if (excluded.length < (stream.group.excluded?.length ?? 0))
    return withConsumers(planner, withGroup(stream, { ...stream.group, excluded }));
  return followStream(planner, stream).ops;
}

/** The new assignment of a stream, and what follows from it. */
export function withConsumers(planner: Planner, stream: StreamAssignment): MetaOp[] {
  return [{ op: 'assign', assignment: stream }, ...followStream(planner, stream).ops];
}
