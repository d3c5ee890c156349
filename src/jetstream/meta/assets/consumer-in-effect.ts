/**
 * When the leader of a consumer may confirm its assignment: when no leader, present or future, can pass over a message that the
 * consumer wants. For that the consumer's log must have its filters (replication/consumer/logged-settings.ts), and the log of an
 * interest stream must have the position of the assignment (known-consumers.ts).
 */

import { LeadershipLost } from '../../errors/leadership-lost.ts';
import { ConsumerReplica } from '../../replication/consumer/consumer-replica.ts';
import { isBefore, type MetaPosition } from '../../replication/replica.ts';
import type { StreamContext } from '../../stream/stream-context.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { LocalAsset } from '../cluster-part.ts';
import { loggedPosition, mayGoByInterest } from './known-consumers.ts';

type ClusterView = Pick<ClusterContext, 'meta' | 'peers' | 'changes'>;

/** `withinMs`: how long the stream is waited for. False: that was in vain, or the consumer's term has ended. */
export async function whenInEffect(
  cluster: ClusterView,
  { stream, replica }: LocalAsset,
  assignedAt: MetaPosition,
  withinMs: number,
): Promise<boolean> {
  try {
    if (replica instanceof ConsumerReplica) await replica.whenFiltersCommitted();
  } catch (error) {
    if (error instanceof LeadershipLost) return false;
    throw error;
  }
  const isKnown = (): boolean => isKnownToStream(cluster, stream, assignedAt);
  await cluster.changes.until(() => stream.closed || isKnown(), withinMs);
  return isKnown();
}

function isKnownToStream(
  cluster: ClusterView,
  stream: StreamContext,
  assignedAt: MetaPosition,
): boolean {
  if (!mayGoByInterest(cluster, stream)) return true;
  if (stream.replica === undefined) return stream.leads;
  if (!isBefore(loggedPosition(stream), assignedAt)) return true;
  // A nats-server or an older tnatsd proposes no position, so it would be waited for in vain.
  const { table } = cluster.peers;
  const { leader } = stream.replica.group.core;
  return table.get(leader) !== undefined && !table.hasFeature(leader, 'known_consumers');
}
