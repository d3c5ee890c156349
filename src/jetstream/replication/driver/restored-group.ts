/** What a member begins with: what its files have, or else what its assignment says. */

import { annexOf, decodePeerState } from '../../../raft/peer-state.ts';
import type { RestoredGroup } from '../../../raft/raft-state.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { FoundGroup } from '../../../store/raft/group-files.ts';
import type { RaftGroupRules } from './group-rules.ts';

export function restoredGroup(
  found: FoundGroup,
  rules: RaftGroupRules,
  self: PeerId,
): RestoredGroup {
  const { snapshot } = found;
  const peers = snapshot ? decodePeerState(snapshot.peerState) : (found.peers ?? rules.peers);
  const isExact = snapshot !== undefined && annexOf(snapshot.peerState).length > 0;
  const isEmpty = snapshot === undefined && found.log.length === 0;
  return {
    ...found,
    snapshot: { term: snapshot?.term ?? 0, index: snapshot?.index ?? 0, isExact },
    peers,
    isNew: rules.isNew,
    isJoining: found.isJoining || (isEmpty && rules.isManaged && !peers.peers.includes(self)),
    // It may have lost its disk, and half of a catch-up is no reason to trust it.
    isInDoubt: found.isInDoubt || (isEmpty && !rules.isNew),
  };
}
