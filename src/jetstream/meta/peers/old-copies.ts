/**
 * Keeps the way back open while the only replica of something moves. Pure.
 *
 * 1. While the stream's assignment has `tnatsd_from`, that server stays a member of the groups of the stream and of all its
 *    consumers. Each has at most two members, so it has every committed entry, and can go on alone (restart-change.ts).
 * 2. When everything has arrived, the new server becomes the stream's leader. Its report ends the mark, and the groups shrink.
 * 3. A consumer's old server stays its learner, a _spare_, until the stream leaves that server too. So an operator who removes
 *    the new server gets back the stream together with its consumers.
 */
import { parseRfc3339 } from '../../../base/rfc3339.ts';
import type { PeerId } from '../../../raft/words.ts';
import type {
  AssignedGroup,
  ConsumerAssignment,
  MetaOp,
  StreamAssignment,
} from '../group/assignment.ts';
import type { Topology } from '../place/choose-peers.ts';
import {
  among,
  holdersOf,
  involvedPeers,
  isSameSet,
  isSingle,
  isWithin,
  type Peers,
  targetPeers,
  union,
  without,
} from '../place/peer-sets.ts';
import type { Planner } from '../place/place-group.ts';
import { withGroup } from './desired-group.ts';

/** Of a server that was not heard yet, nothing is known. */
export function movesSafely(topology: Topology, id: PeerId): boolean {
  return topology.peer(id)?.features?.includes('safe_moves') === true;
}

/** Marks a change that begins now, if it moves the only replica of a stream. */
export function withWayBack(
  topology: Topology,
  before: AssignedGroup,
  group: AssignedGroup,
): AssignedGroup {
  const { desired, peers } = group;
  if (desired === undefined || before.desired !== undefined) return group;
  if (peers.length > 1 || !isSingle(group) || isSameSet(peers, desired.peers)) return group;
  // Any of them may become the meta leader, and has to remove the mark then.
  const known = topology.members.filter((id) => topology.peer(id) !== undefined);
  if (!union(known, peers).every((id) => movesSafely(topology, id))) return group;
  return { ...group, desired: { ...desired, tnatsd_from: peers[0] } };
}

/** Whether the new server of a marked stream has its consumers. */
export function haveArrived(
  stream: StreamAssignment,
  consumers: readonly ConsumerAssignment[],
): boolean {
  const { peers = [], created = '' } = stream.group.desired ?? {};
  const beganNs = parseRfc3339(created) ?? 0n;
  // Consumers that keep coming and going would hold the move up for ever. They have their spares all the same.
  const isAwaited = (one: ConsumerAssignment): boolean =>
    one.unsupported === undefined && (parseRfc3339(one.created) ?? 0n) <= beganNs;
  return consumers.every((one) => isWithin(peers, holdersOf(one.group)) || !isAwaited(one));
}

/** The peers of a consumer without its spares. */
export function activePeers({ peers, desired }: AssignedGroup): Peers {
  return desired?.tnatsd_spares ? desired.peers : peers;
}

/** The peers that stay as spares when the Raft group of a consumer has shrunk to `members`. */
export function sparesOf(
  topology: Topology,
  stream: AssignedGroup,
  consumer: AssignedGroup,
  members: Peers,
): Peers {
  if (!isSingle(consumer) || !isSameSet(members, targetPeers(consumer))) return [];
  // Another leader of the stream would wait for the spares to go.
  if (!involvedPeers(stream).every((id) => movesSafely(topology, id))) return [];
  return among(without(consumer.peers, members), without(stream.peers, targetPeers(stream)));
}

/** Removes the spares on servers that are not among the stream's next `peers`. */
export function dropSpares(planner: Planner, stream: StreamAssignment, peers: Peers): MetaOp[] {
  return planner.consumersOf(stream).flatMap((consumer): MetaOp[] => {
    const { group, unsupported } = consumer;
    const gone = without(group.peers, union(peers, activePeers(group)));
    if (gone.length === 0 || group.desired === undefined || unsupported !== undefined) return [];
    const desired = { ...group.desired, id: planner.newId() };
    const next = { ...group, peers: without(group.peers, gone), desired };
    return [{ op: 'assign', assignment: withGroup(consumer, next) }];
  });
}
