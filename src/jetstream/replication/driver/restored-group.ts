/** What a member begins with: what its files have, or else what its assignment says. */

import { entryTypes } from '../../../raft/entry-list.ts';
import { annexOf, decodePeerState, encodePeerState } from '../../../raft/peer-state.ts';
import type { RestoredGroup } from '../../../raft/raft-state.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { FoundGroup, GroupFiles } from '../../../store/raft/group-files.ts';
import type { RaftGroupRules } from './group-rules.ts';
import type { StateMachine } from './state-machine.ts';

const aboutPeers: ReadonlySet<number> = new Set([
  entryTypes.peerState,
  entryTypes.addPeer,
  entryTypes.removePeer,
  entryTypes.leaderTransfer,
]);

/** Gives the empty log of a source its first snapshot. */
export async function withFirstSnapshot(
  { files, found }: { files: GroupFiles; found: FoundGroup },
  rules: RaftGroupRules,
  machine: StateMachine,
): Promise<FoundGroup> {
  const isEmpty = found.snapshot === undefined && found.log.length === 0;
  const data = isEmpty && rules.origin === 'source' && (await machine.encodeFirstState?.());
  if (!data) return found;
  const snapshot = { term: 1, index: 1, peerState: encodePeerState(rules.peers), data };
  files.saveSnapshot(snapshot);
  const isInDoubt = found.isInDoubt || !rules.isNew;
  return { ...found, snapshot, isInDoubt, term: Math.max(found.term, snapshot.term) };
}

/** Entries about members and leaders change no state. A log that is in doubt may have had anything. */
export function lastOpIndex({ log, snapshot, isInDoubt }: FoundGroup): number {
  if (isInDoubt || (snapshot === undefined && log.length === 0)) return Number.POSITIVE_INFINITY;
  const last = log.findLast(({ entries }) =>
    [...entries].some(({ type }) => !aboutPeers.has(type)),
  );
  return last === undefined ? 0 : last.previousIndex + 1;
}

export function restoredGroup(
  found: FoundGroup,
  rules: RaftGroupRules,
  self: PeerId,
): RestoredGroup {
  const { snapshot } = found;
  const peers = snapshot ? decodePeerState(snapshot.peerState) : (found.peers ?? rules.peers);
  const isExact = snapshot !== undefined && annexOf(snapshot.peerState).length > 0;
  const isEmpty = snapshot === undefined && found.log.length === 0;
  const awaitsData = !peers.peers.includes(self) || rules.origin === 'empty';
  return {
    ...found,
    snapshot: { term: snapshot?.term ?? 0, index: snapshot?.index ?? 0, isExact },
    peers,
    isNew: rules.isNew,
    isJoining: found.isJoining || (isEmpty && rules.isManaged && awaitsData),
    // It may have lost its disk, and half of a catch-up is no reason to trust it.
    isInDoubt: found.isInDoubt || (isEmpty && !rules.isNew),
  };
}
