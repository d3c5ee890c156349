/**
 * Two ways on for a group that has lost its majority for good. Both leave Raft's promises: what only the lost members
 * had is gone. So both are taken on an operator's word only.
 */
import type { RaftState } from './raft-state.ts';
import { raftTimes } from './rules.ts';
import type { PeerId } from './words.ts';

export interface Eviction {
  readonly removed: readonly PeerId[];
  /** The remaining peers that are known to have the data. */
  readonly holders: readonly PeerId[];
}

/**
 * Takes members out without the log, unless the others could elect a leader that this member does not hear. If the only peer
 * with the data had just left the group, it takes the place of all members, and the others wait for it.
 */
export function evictPeers(state: RaftState, { removed, holders }: Eviction): PeerId[] {
  const { members, self, rules, leader } = state;
  if (!rules.isManaged || leader !== '') return [];
  const others = members.current.peers.filter((peer) => peer !== self);
  const gone = others.filter((peer) => removed.includes(peer));
  if (gone.length === 0 || others.length - gone.length >= members.majority) return [];
  if (members.has(self) && holders.some((peer) => members.has(peer))) members.evict(gone);
  else if (holders.length === 1 && holders[0] === self)
    members.restart({ ...members.current, size: 1, peers: [self] }, state.log.baseIndex);
  else return [];
  for (const peer of gone) state.votes.delete(peer);
  state.campaignSoon();
  return gone;
}

/** Lowers the quorum for a while, in which the lost members are to be removed. Returns why not, as nats-server does. */
export function rescueQuorum(state: RaftState, quorum: number): string | undefined {
  const { members } = state;
  if (quorum < 1 || quorum > members.quorum)
    return 'raft: rescue quorum must be between 1 and current quorum';
  if (state.leader !== '') return 'raft: leader is known';
  if (state.isObserver || !members.has(state.self)) return 'raft: not a voting member';
  if (state.log.lastIndex === 0) return 'raft: log is empty';
  members.rescue = { quorum, untilMs: state.nowMs + raftTimes.rescue };
  state.campaignSoon();
  return undefined;
}

/** When its time is over, or it is not needed any more. Until there is a leader it also lets empty logs vote. */
export function endRescue({ members, nowMs, leader }: RaftState): void {
  const { rescue } = members;
  if (rescue === undefined) return;
  const isNeeded = leader === '' || members.majority > rescue.quorum;
  if (nowMs >= rescue.untilMs || !isNeeded) members.rescue = undefined;
}
