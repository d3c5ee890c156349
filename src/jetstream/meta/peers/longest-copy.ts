/** Chooses the one replica that goes on when no server has the rest of a memory stream any more. */
import { bestCopy } from '../../replication/check/best-copy.ts';
import { copyReport } from '../../replication/check/copy-report.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { LocalAsset } from '../cluster-part.ts';
import { isSameSet, without } from '../place/peer-sets.ts';

type ClusterView = Pick<ClusterContext, 'self' | 'meta' | 'infos'>;

/** Whether all other peers say where their stores end, and this copy is the best. */
export async function hasLongestCopy(
  { self, meta, infos }: ClusterView,
  { assignment, stream }: LocalAsset,
): Promise<boolean> {
  const others = without(assignment.group.peers, [self]);
  const ends = await infos.storeEnds(assignment, others);
  const peers = meta.applied.current(assignment)?.group.peers ?? [];
  if (!meta.group.isCurrent || !isSameSet(peers, assignment.group.peers)) return false;
  const reports = [...ends].map(([peer, { lastSequence }]) => copyReport(peer, { lastSequence }));
  const own = copyReport(self, { lastSequence: stream.store.state().lastSequence });
  return ends.size === others.length && bestCopy([own, ...reports], 'memory') === own;
}
