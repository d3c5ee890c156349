/** Lists of peers, and which of them an assignment means. */

import type { PeerId } from '../../../raft/words.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import type {
  AssignedGroup,
  Assignment,
  ConsumerAssignment,
  StreamAssignment,
} from '../group/assignment.ts';
import { majorityOf } from '../majority.ts';

export type Peers = readonly PeerId[];

export const without = (all: Peers, some: Peers): PeerId[] =>
  all.filter((id) => !some.includes(id));
export const among = (all: Peers, some: Peers): PeerId[] => all.filter((id) => some.includes(id));
export const union = (first: Peers, second: Peers): PeerId[] => [...new Set([...first, ...second])];
export const isWithin = (some: Peers, all: Peers): boolean => some.every((id) => all.includes(id));
export const isSameSet = (one: Peers, other: Peers): boolean =>
  isWithin(one, other) && isWithin(other, one);

/** Where it will be, as far as that is decided. */
export function targetPeers({ peers, desired }: AssignedGroup): Peers {
  return desired === undefined || desired.scale_down ? peers : desired.peers;
}

/** It has one replica, or is on its way to that. */
export const isSingle = (group: AssignedGroup): boolean => targetPeers(group).length === 1;

/** Who runs it, or is to. */
export function involvedPeers({ peers, desired }: AssignedGroup): Peers {
  return union(peers, desired?.peers ?? []);
}

/** Who is known to have its data. */
export function holdersOf({ peers, desired }: AssignedGroup): Peers {
  return desired?.members ?? peers;
}

/**
 * nats-server before 2.15 gives a single server new peers at once, without `desired`, and names that server as preferred.
 * Returns it. The assignment stays so when the others have the data. Of a consumer, it may be one that has no data either.
 */
export function sourceOf(assignment: Assignment): PeerId | undefined {
  const { peers, preferred, desired, scale_up } = assignment.group;
  if (desired !== undefined || !preferred) return undefined;
  if (assignment.kind === 'consumer') return preferred;
  const hasGrown = scale_up === true || peers.length > assignment.config.num_replicas;
  return hasGrown && assignment.restore_state === undefined ? preferred : undefined;
}

/** No other server is known to have its data. */
export function isOnlyHolder(assignment: Assignment, peer: PeerId): boolean {
  return isSameSet(holdersOf(assignment.group), [peer]) || sourceOf(assignment) === peer;
}

/**
 * Whether some of what a majority has confirmed may be with none of so many holders. A leader reports that it has removed a
 * member only afterwards. So while a group changes, one of these holders may have left it already.
 */
export function mayLackConfirmed(group: AssignedGroup, holders: number): boolean {
  const left = group.desired === undefined ? 0 : 1;
  const size = holdersOf(group).length + (group.desired?.removed?.length ?? 0) - left;
  return holders - left <= size - majorityOf(size);
}

/** The stream is on its way, and not yet far enough for consumers to follow. */
export function holdsConsumersBack({ peers, desired }: AssignedGroup): boolean {
  if (desired?.members === undefined || desired.scale_down) return false;
  const arrived = among(desired.peers, desired.members);
  return !isWithin(desired.peers, peers) || arrived.length < majorityOf(desired.peers.length);
}

/** Those that have the stream and will keep it come first. */
export function keepersFirst(peers: Peers, stream: AssignedGroup): PeerId[] {
  return union(among(peers, among(targetPeers(stream), holdersOf(stream))), peers);
}

/** Where acknowledgements remove messages, each replica of the stream needs the consumer. */
export function consumerReplicas(config: ConsumerConfig, stream: StreamConfig): number {
  if (stream.retention !== 'limits') return stream.num_replicas;
  if (config.num_replicas > 0) return Math.min(config.num_replicas, stream.num_replicas);
  return config.durable_name ? stream.num_replicas : 1;
}

/** The servers on which a consumer counts for `max_ha_assets`. */
export function consumerHaPeers(
  stream: Pick<StreamAssignment, 'config' | 'group'>,
  { config, group }: Pick<ConsumerAssignment, 'config' | 'group'>,
): Peers {
  if (consumerReplicas(config, stream.config) <= 1) return [];
  return targetPeers(stream.config.retention === 'limits' ? group : stream.group);
}
