/** Finds the member that can take over now. The leader goes on serving meanwhile. */
import type { PeerId } from '../../../raft/words.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import type { Peers } from '../place/peer-sets.ts';

const waitMs = {
  /** For the first choice, and then for any. */
  first: 750,
  any: 1750,
  /** A member that has just restarted may not hear the group yet, so it is asked again. */
  probe: 125,
} as const;

/**
 * Resolves with the first of `candidates` that responds and has the whole log, while a majority responds too. Undefined: there is
 * none in time, or this member no longer leads.
 */
export async function awaitSuccessor(
  group: RaftGroup,
  candidates: Peers,
  sinceMs: number,
  isFit: (peer: PeerId) => boolean,
): Promise<PeerId | undefined> {
  const { core, changes } = group;
  const responds = (peer: PeerId): boolean => (core.progressOf(peer)?.respondedMs ?? -1) >= sinceMs;
  const firstReady = (peers: Peers): PeerId | undefined => {
    const voters = core.members.peers.filter(responds);
    if (core.isChangingMembers || voters.length + 1 < core.quorum) return undefined;
    return peers.find((peer) => voters.includes(peer) && isFit(peer));
  };
  for (let ms = 0; ms < waitMs.first + waitMs.any && group.leads; ms += waitMs.probe) {
    const wanted = ms < waitMs.first ? candidates.slice(0, 1) : candidates;
    group.heartbeat();
    await changes.until(() => !group.leads || firstReady(wanted) !== undefined, waitMs.probe);
    const successor = firstReady(wanted);
    if (successor !== undefined) return successor;
  }
  return undefined;
}
