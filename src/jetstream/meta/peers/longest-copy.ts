/** Chooses the one replica that goes on when no server has the rest of a memory stream any more. */
import type { ClusterContext } from '../cluster-context.ts';
import type { LocalAsset } from '../cluster-part.ts';
import { isSameSet, without } from '../place/peer-sets.ts';

type ClusterView = Pick<ClusterContext, 'self' | 'meta' | 'infos'>;

/** Whether all other peers say that their stores end before this one. Among equals, the id decides. */
export async function hasLongestCopy(
  { self, meta, infos }: ClusterView,
  { assignment, stream }: LocalAsset,
): Promise<boolean> {
  const others = without(assignment.group.peers, [self]);
  const ends = await infos.storeEnds(assignment, others);
  const peers = meta.applied.current(assignment)?.group.peers ?? [];
  if (!meta.group.isCurrent || !isSameSet(peers, assignment.group.peers)) return false;
  const own = stream.store.state().lastSequence;
  return others.every((peer) => {
    const last = ends.get(peer)?.lastSequence ?? Number.POSITIVE_INFINITY;
    return last < own || (last === own && peer < self);
  });
}
