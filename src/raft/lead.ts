/**
 * The leader role: appends entries, tracks what each member has, commits, and keeps or transfers leadership.
 *
 * Its own entries are sent at once, while its log is still being written. It counts itself when that write has ended.
 */
import { invariant } from '../base/invariant.ts';
import { withEncoded } from './append-entry.ts';
import { noteLiveResponse, startCatchUp } from './catch-up.ts';
import { writtenByAll } from './early-commit.ts';
import { targets } from './effects.ts';
import { EntryList, entryTypes } from './entry-list.ts';
import { Leadership, Progress } from './leadership.ts';
import { changedPeers } from './membership.ts';
import { type AppendEntryResponse, encodePeer } from './messages.ts';
import { heardMembers, hearsMajority } from './patience.ts';
import { encodePeerState } from './peer-state.ts';
import type { RaftState } from './raft-state.ts';
import { raftTimes } from './rules.ts';
import { hasSleepingQuorum } from './sleep.ts';
import type { PeerId } from './words.ts';

/**
 * Sends an append entry to all peers, and stores it if it has entries. Without any it is a heartbeat, perhaps that of a round
 * (read-rounds.ts).
 */
export function appendOwn(state: RaftState, entries: EntryList, round = 0): void {
  const { log, effects } = state;
  // Encoded once, for the log and for all peers.
  const entry = withEncoded({
    kind: 'appendEntry',
    leader: state.self,
    term: state.term,
    commit: state.commitIndex,
    previousTerm: log.lastTerm,
    previousIndex: log.lastIndex,
    entries,
    leaderTerm: 0,
  });
  if (entries.length > 0) {
    state.append(entry);
    effects.append.push(entry);
  }
  if (round === 0) state.send(targets.everyone, entry);
  else effects.atOnce.push({ to: targets.everyone, message: entry, inbox: 0, round });
  const leadership = state.leadership!;
  if (leadership.hasOffered) {
    // A sleeping majority counts as a check that has passed.
    if (hasSleepingQuorum(state)) leadership.quorumCheckMs = state.nowMs + raftTimes.lostQuorum;
    leadership.withdrawOffer();
  }
  leadership.heartbeatMs = state.nowMs + raftTimes.heartbeat;
  leadership.isNoticeDue = false;
  leadership.sentCommitIndex = entry.commit;
}

/** The first entry of a term restates the membership. Committing it also commits older entries. */
export function becomeLeader(state: RaftState): void {
  const { members, self, rules } = state;
  invariant(state.role === 'candidate' && state.votedFor === self, 'a leader has voted for itself');
  state.role = 'leader';
  state.conflict = undefined;
  state.leader = self;
  state.isSuccessor = false;
  state.isInDoubt = false;
  state.wasComplete = true;
  state.isJoining = false;
  state.hurriesUntilMs = 0;
  state.leadership = new Leadership(state.log.lastIndex + 1, state.nowMs);
  state.leadership.isCaretaker = state.isObserver && members.current.peers.length > 1;
  // The server that chose the peers of a new open group may not have known this one.
  const isStranger = !rules.isManaged && !members.has(self);
  const peers = isStranger
    ? changedPeers(members.current, entryTypes.addPeer, self)
    : members.current;
  appendOwn(state, EntryList.of([{ type: entryTypes.peerState, data: encodePeerState(peers) }]));
}

/**
 * Only one membership change may be under way, and none before an entry of this term is committed. Otherwise the majority of a
 * change that a predecessor left behind might not overlap with that of this one. A new group that still gathers its members cannot
 * wait for that.
 */
export function canChangeMembers(state: RaftState): boolean {
  const { leadership, members, commitIndex } = state;
  if (leadership === undefined || members.changing(commitIndex) !== '') return false;
  return commitIndex >= leadership.firstIndex || members.isGathering;
}

export function changeMember(state: RaftState, type: number, peer: PeerId): boolean {
  const { members } = state;
  const isAdded = type === entryTypes.addPeer;
  if (!canChangeMembers(state) || members.has(peer) === isAdded) return false;
  if (!isAdded && members.current.peers.length === 1) return false;
  if (isAdded) state.leadership!.sinceMs = state.nowMs;
  appendOwn(state, EntryList.of([{ type, data: encodePeer(peer) }]));
  // A former member has deleted its log since it last responded.
  const known = state.leadership!.progress.get(peer);
  if (isAdded && known !== undefined) known.target = state.log.lastIndex;
  return true;
}

function recordContact(state: RaftState, { peer }: AppendEntryResponse): Progress {
  const { progress } = state.leadership!;
  let known = progress.get(peer);
  if (known === undefined) {
    known = new Progress(state.log.lastIndex);
    progress.set(peer, known);
  }
  known.respondedMs = state.nowMs;
  return known;
}

/** Handles a response to an append entry that was sent to all peers. */
export function processAppendEntryResponse(
  state: RaftState,
  response: AppendEntryResponse,
  reply: string,
): void {
  if (!response.success && reply === '' && response.term > state.term) {
    const led = state.role === 'leader';
    state.enterTerm(response.term);
    // The member may have raised the term on its own, and then nobody else leads.
    // A stranger belongs to another cluster, whose leader must get the time to make itself heard.
    if (led && state.members.has(response.peer)) state.campaignSoon();
    return;
  }
  const { leadership, members } = state;
  if (leadership === undefined) return;
  const progress = recordContact(state, response);
  if (!state.rules.isManaged && !members.has(response.peer)) admit(state, response.peer);
  if (response.success) {
    noteLiveResponse(state, response);
    confirm(state, response, progress);
    if (state.leadership?.isCaretaker) passOn(state, response);
  } else if (reply !== '') startCatchUp(state, response, reply, progress);
}

/**
 * A caretaker transfers leadership to the first member that has its whole log. The member that transferred to the caretaker had a
 * reason, and comes last. A member that is catching up gets a moment too, because it may be the only one that can lead.
 */
function passOn(state: RaftState, { peer, index, term }: AppendEntryResponse): void {
  const isLevel = term === state.term && index >= state.log.lastIndex;
  const isEarly = state.nowMs - state.leadership!.electedMs < raftTimes.heartbeat;
  const isOtherBehind = [...state.leadership!.catchUps.keys()].some((other) => other !== peer);
  if (isEarly && (peer === state.predecessor || isOtherBehind)) return;
  if (isLevel && state.members.has(peer)) transferLeadership(state, peer);
}

/** An open group admits every peer that it hears from, except one that was removed a moment ago. */
function admit(state: RaftState, peer: PeerId): void {
  const removedMs = state.removed.get(peer);
  if (removedMs !== undefined && state.nowMs - removedMs < raftTimes.removed) return;
  if (!changeMember(state, entryTypes.addPeer, peer)) state.leadership!.hasApplicant = true;
}

function confirm(
  state: RaftState,
  { term, index, peer, isEarly, isReceipt }: AppendEntryResponse,
  progress: Progress,
): void {
  progress.matchIndex = Math.max(progress.matchIndex, index);
  const { acks, ackedMax } = state.leadership!;
  // In another term, the same index may be a different entry.
  if (term !== state.term || !state.members.has(peer)) return;
  const isKnown = index <= state.log.lastIndex;
  if (isKnown) progress.receivedIndex = Math.max(progress.receivedIndex, index);
  if (isReceipt) return;
  if (isKnown) progress.writtenIndex = Math.max(progress.writtenIndex, index);
  if (isEarly) state.leadership!.takesEarly = true;
  commitWritten(state);
  if (isEarly || index <= state.commitIndex) return;
  // A new member that lacks the entry which adds it would abstain in an election, so it cannot protect earlier entries.
  if (!state.members.at(index).peers.includes(peer)) return;
  const peers = acks.get(index);
  if (peers === undefined) acks.set(index, [peer]);
  else if (!peers.includes(peer)) peers.push(peer);
  state.leadership!.ackedMax = Math.max(ackedMax, index);
  tryCommit(state, index);
}

function hasQuorum(state: RaftState, index: number): boolean {
  const { leadership, members, self } = state;
  const isStoredHere = leadership!.storedIndex >= index && members.has(self);
  let count = isStoredHere ? 1 : 0;
  for (const peer of leadership!.acks.get(index) ?? []) if (members.has(peer)) count++;
  return count >= members.quorum;
}

function tryCommit(state: RaftState, index: number): void {
  if (index > state.commitIndex && hasQuorum(state, index)) commit(state, index);
}

function commitWritten(state: RaftState): void {
  const index = writtenByAll(state);
  if (index > state.commitIndex) commit(state, index);
}

function commit(state: RaftState, index: number): void {
  const { acks } = state.leadership!;
  for (let at = state.commitIndex + 1; at <= index; at++) acks.delete(at);
  state.commitTo(index);
  const removedAt = state.members.removedAt(state.self);
  if (removedAt > 0 && removedAt <= index) {
    // It goes on as a follower, because a move that is cancelled adds it again.
    transferLeadership(state, '');
    state.effects.isRemoved = true;
    return;
  }
  // Followers apply with the next append entry; if none leaves in this turn, with a heartbeat.
  const leadership = state.leadership!;
  leadership.isNoticeDue ||= leadership.heartbeatMs > state.nowMs;
  leadership.heartbeatMs = state.nowMs;
  // Nobody responds to a notice, and only a response gets the next peer admitted.
  if (leadership.hasApplicant) leadership.hasApplicant = leadership.isNoticeDue = false;
}

/** Records that the leader's own log is durable up to `index`. */
export function countOwnLog(state: RaftState, index: number): void {
  const leadership = state.leadership!;
  leadership.storedIndex = Math.max(leadership.storedIndex, index);
  const isAlone = state.members.quorum === 1;
  let top = isAlone ? index : Math.min(index, leadership.ackedMax);
  while (top > state.commitIndex && !hasQuorum(state, top)) top--;
  tryCommit(state, top);
  commitWritten(state);
}

/** Records that the leader's own log is written up to `index`, but not synced. */
export function countOwnWrite(state: RaftState, index: number): void {
  const leadership = state.leadership!;
  leadership.writtenIndex = Math.max(leadership.writtenIndex, index);
  leadership.takesEarly = true;
  commitWritten(state);
}

/** Members that were heard a moment ago, or else those that are only slow. The ones with the longest logs come first. */
function successors(state: RaftState): PeerId[] {
  const { leadership, nowMs } = state;
  const indexOf = (peer: PeerId): number => leadership!.progress.get(peer)!.matchIndex;
  const heard = heardMembers(state, raftTimes.live);
  const prompt = heard.filter((peer) => leadership!.hadContactWithin(peer, raftTimes.live, nowMs));
  return (prompt.length > 0 ? prompt : heard).sort((a, b) => indexOf(b) - indexOf(a));
}

/** Transfers to `preferred` if it is reachable. If there is no successor, the group holds an election after a while. */
export function transferLeadership(
  state: RaftState,
  preferred: PeerId,
  mayLead = (_peer: PeerId): boolean => true,
): void {
  const there = successors(state);
  const able = there.some(mayLead) ? there.filter(mayLead) : there;
  const successor = able.includes(preferred) ? preferred : able[0];
  if (successor !== undefined) {
    appendOwn(
      state,
      EntryList.of([{ type: entryTypes.leaderTransfer, data: encodePeer(successor) }]),
    );
  }
  state.becomeFollower('');
  if (successor !== undefined) state.awaitSuccessor();
}

/**
 * Whether the leader has had recent contact with a majority. New members, and all members at the start of a term, get that long to
 * respond.
 */
function hasMajority(state: RaftState): boolean {
  const isYoung = state.nowMs - state.leadership!.sinceMs < raftTimes.lostQuorum;
  return isYoung || hearsMajority(state, raftTimes.lostQuorum);
}

export function tickLeader(state: RaftState): void {
  const leadership = state.leadership!;
  if (leadership.quorumCheckMs <= state.nowMs) {
    leadership.quorumCheckMs = state.nowMs + raftTimes.lostQuorum;
    if (!hasMajority(state)) {
      state.becomeFollower('');
      return;
    }
  }
  if (leadership.heartbeatMs <= state.nowMs) appendOwn(state, EntryList.none);
}
