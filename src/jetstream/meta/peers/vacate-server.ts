/** Which consumers can leave a server that is about to stop, and where they go. Pure. */

import type { PeerId } from '../../../raft/words.ts';
import { accountOf, type ConsumerAssignment, type MetaOp } from '../group/assignment.ts';
import type { Assignments } from '../group/assignments.ts';
import { majorityOf } from '../majority.ts';
import type { Topology } from '../place/choose-peers.ts';
import {
  among,
  holdersOf,
  isSingle,
  type Peers,
  targetPeers,
  without,
} from '../place/peer-sets.ts';
import type { Planner } from '../place/place-group.ts';
import { aimAt, namedFor, withGroup } from './desired-group.ts';
import { activePeers, movesSafely } from './old-copies.ts';
import { isPresent } from './replace-peers.ts';

/** So many move at a time. Then most have either moved or not begun when the server's time is up. */
export const vacatingMax = 32;

export interface Movable {
  readonly consumer: ConsumerAssignment;
  /** The servers that can take it. */
  readonly hosts: Peers;
}

/** The consumers with one replica that need `peer`, and whose stream is on another server too. */
export function movableConsumers(
  topology: Topology,
  assignments: Assignments,
  peer: PeerId,
): Movable[] {
  const staying = without(topology.members, [peer]).filter((id) => topology.isOnline(id));
  // The whole cluster is stopping.
  if (staying.length < majorityOf(topology.members.length)) return [];
  const able = staying.filter((id) => movesSafely(topology, id));
  const found: Movable[] = [];
  for (const consumer of assignments.all()) {
    if (consumer.kind !== 'consumer' || consumer.unsupported !== undefined) continue;
    if (!isSingle(consumer.group) || !activePeers(consumer.group).includes(peer)) continue;
    const stream = assignments.stream(accountOf(consumer), consumer.stream);
    if (stream === undefined || stream.unsupported !== undefined) continue;
    const hosts = among(among(targetPeers(stream.group), holdersOf(stream.group)), able);
    if (hosts.length > 0) found.push({ consumer, hosts });
  }
  return found;
}

/** The meta leader's next moves. A consumer whose new server has gone meanwhile gets another. */
export function vacate(planner: Planner, movable: readonly Movable[]): MetaOp[] {
  const waiting: Movable[] = [];
  let capacity = vacatingMax;
  for (const { consumer, hosts } of movable) {
    const present = hosts.filter((id) => isPresent(planner, id));
    if (among(targetPeers(consumer.group), present).length > 0) capacity--;
    else if (present.length > 0) waiting.push({ consumer, hosts: present });
  }
  return waiting.slice(0, Math.max(0, capacity)).map(({ consumer, hosts }) => {
    const peers = [hosts[planner.random.below(hosts.length)]!];
    const group = aimAt(planner, namedFor(planner, consumer, peers), { peers });
    return { op: 'assign', assignment: withGroup(consumer, group) };
  });
}
