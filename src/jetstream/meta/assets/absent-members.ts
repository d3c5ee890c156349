/**
 * The members of a stream or consumer respond to its deletion. If they cannot, the meta leader does, because the deletion is done for the
 * cluster. A server that has just crashed, or has lost its network, still counts as online. It shows by not storing the entry.
 */
import type { PeerId } from '../../../raft/words.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { isOffline } from '../disposition.ts';
import type { Assignment } from '../group/assignment.ts';
import { respondToRemoval } from './pending-responses.ts';

/** The Java client gives up after two seconds. */
const storedWithinMs = 1500;

/**
 * Call it on the meta leader when it has applied the removal. `leader` is that of the removed group. If this server does not know it,
 * any absent member may be the leader, so the client may get a second response. Never rejects.
 */
export async function respondForAbsent(
  cluster: ClusterContext,
  assignment: Assignment,
  leader: PeerId | undefined,
): Promise<void> {
  const { meta, peers, self, delays } = cluster;
  if (isOffline(cluster, assignment)) return respondToRemoval(cluster, assignment, true);
  if (!assignment.reply) return;
  const { core } = meta.group;
  const { commitIndex, term } = core;
  const members = assignment.group.peers;
  // Members that know no leader all respond, and this server would be one of them.
  const responders = leader === undefined ? members : members.filter((peer) => peer === leader);
  const awaited = responders.filter((peer) => peer !== self && peers.table.isOnline(peer));
  const isAbsent = (peer: PeerId): boolean =>
    (core.progressOf(peer)?.matchIndex ?? 0) < commitIndex;
  if (!awaited.some(isAbsent) || !(await delays.wait(storedWithinMs))) return;
  if (!meta.leads || core.term !== term || !awaited.some(isAbsent)) return;
  // A leader that is there has sent the advisory.
  respondToRemoval(cluster, assignment, awaited.every(isAbsent));
}
