/**
 * A follower's side of an append entry: it goes on where the log ends, or the log is behind, or it is ahead.
 *
 * A leader counts who confirms which index. So this confirms an entry only when the log has exactly that one, and is
 * silent about everything else; a confirmation too many would be a quorum that does not exist.
 */
import { invariant } from '../base/invariant.ts';
import type { AppendEntry } from './append-entry.ts';
import { askForCatchUp, hasCaughtUp, isStalled } from './catch-up.ts';
import type { Incoming } from './effects.ts';
import { entryTypes } from './entry-list.ts';
import { annexOf, decodePeerState } from './peer-state.ts';
import type { RaftState } from './raft-state.ts';
import { raftTimes } from './rules.ts';
import { type PeerId, RaftFormatError } from './words.ts';

/** Only a reply subject like this wants to hear how far a catch-up is. */
const progressPrefix = '$NRG.CP.';

type Arrived = Omit<Incoming, 'message'> & { readonly message: AppendEntry };

/** Of who sends it now. A stored entry has the term of its first sending. */
const senderTerm = ({ leaderTerm, term }: AppendEntry): number => leaderTerm || term;

export function processAppendEntry(state: RaftState, arrived: Arrived): void {
  const { message: entry, reply, inbox } = arrived;
  const isLive = inbox === 0;
  const term = senderTerm(entry);
  if (term < state.term) {
    if (isLive) refuse(state, reply);
    return;
  }
  if (!isLive && inbox !== state.catchUp?.inbox) return;
  if (term > state.term) {
    state.enterTerm(term);
    if (isLive) state.catchUp = undefined;
  }
  if (state.role !== 'follower') state.becomeFollower('');
  state.hearLeader();
  state.hurriesUntilMs = 0;
  // Even a member that cannot store the handover votes for the successor.
  if (isLive && successorIn(entry) !== undefined) {
    state.leaderLivesUntilMs = 0;
    state.awaitSuccessor();
  }
  if (isBusy(state, arrived)) return;
  if (isLive) state.leader = entry.leader;
  if (isResting(state)) return;
  if (!isLive && isSnapshot(entry)) {
    installSnapshot(state, entry);
    return;
  }
  const { log } = state;
  const { previousIndex, previousTerm } = entry;
  const follows = previousIndex === log.lastIndex && previousTerm === log.lastTerm;
  if (!follows) noteConflict(state, arrived);
  if (previousIndex > log.lastIndex) {
    // Something is missing. Who is caught up already asks again with the next live one.
    if (isLive) askForCatchUp(state, entry, reply);
    else state.catchUp = undefined;
  } else if (follows || goesOnEarlier(state, arrived)) storeAndConfirm(state, arrived);
}

/**
 * Every leader has all that was committed, unless a group was rescued from too few members, or two groups have one name.
 * This member then keeps what it has, and stays out of step.
 */
function noteConflict(state: RaftState, { message: entry, inbox }: Arrived): void {
  const { log, commitIndex } = state;
  const { previousIndex: index, previousTerm } = entry;
  const firstSure = state.isBaseExact ? log.baseIndex : log.baseIndex + 1;
  const differs = (at: number, term: number): boolean =>
    at >= firstSure && at <= commitIndex && log.termAt(at) !== term;
  // What a leader sends to all lies behind everything of earlier terms.
  const endsEarly = inbox === 0 && index < commitIndex && log.termAt(commitIndex) < entry.term;
  if (differs(index, previousTerm)) state.conflict = index;
  else if (entry.entries.length > 0 && differs(index + 1, entry.term)) state.conflict = index + 1;
  else if (endsEarly) state.conflict = commitIndex;
}

/** Who leads an older term learns of the new one. */
function refuse(state: RaftState, reply: string): void {
  const { term, self, log } = state;
  state.send(reply, {
    kind: 'appendEntryResponse',
    term,
    index: log.lastIndex,
    peer: self,
    success: false,
  });
}

/** While it is sent what it lacks, it takes nothing else. Live ones tell it that this is over. */
function isBusy(state: RaftState, { message, reply, inbox }: Arrived): boolean {
  if (inbox !== 0) return false;
  if (hasCaughtUp(state)) state.catchUp = undefined;
  if (state.catchUp === undefined) return false;
  if (isStalled(state)) askForCatchUp(state, message, reply);
  return true;
}

/** Takes nothing more while too much is not applied. After that a snapshot is likely to come. */
function isResting(state: RaftState): boolean {
  const { commitIndex, applied, log } = state;
  if (state.applies) {
    state.isResting = state.isTooMuch(commitIndex - applied, { rested: state.isResting });
    if (!state.isResting) return false;
    state.catchUp = undefined;
    state.levelIndex = Number.POSITIVE_INFINITY;
    return true;
  }
  // A learner's log is never cut by snapshots of its own: it begins again behind the last one.
  if (!state.isTooMuch(log.lastIndex - log.baseIndex, { rested: false })) return false;
  state.catchUp = undefined;
  truncate(state, log.baseIndex);
  return true;
}

function truncate(state: RaftState, index: number): void {
  const { log, effects } = state;
  invariant(index >= state.commitIndex || !state.applies, 'what is committed stays in the log');
  state.levelIndex = Number.POSITIVE_INFINITY;
  state.logBytes = state.bytesOf(index - log.baseIndex);
  log.truncate(index);
  state.members.truncate(index);
  effects.truncateTo = index;
}

/**
 * Whether the entry belongs somewhere before the end of the log, whose rest is then gone. A late or doubled one cuts
 * nothing: this log already has what comes next.
 */
function goesOnEarlier(state: RaftState, { message: entry, reply, inbox }: Arrived): boolean {
  const { previousIndex: index, previousTerm } = entry;
  const { log, commitIndex } = state;
  const kept = Math.max(commitIndex, log.baseIndex);
  const isStored = entry.entries.length > 0 && log.termAt(index + 1) === entry.term;
  // A leader that repeats a catch-up waits for these before it sends more.
  if (index < kept && isStored && inbox !== 0)
    confirm(state, { reply, inbox }, entry.term, index + 1);
  if (index < kept || index > log.lastIndex) return false;
  if (log.termAt(index) === previousTerm) {
    if (isStored) confirm(state, { reply, inbox }, entry.term, index + 1);
    // What ends with an entry of this leader is all from its log.
    if (isStored || log.lastTerm === senderTerm(entry)) return false;
    truncate(state, index);
    return true;
  }
  state.catchUp = undefined;
  // Nothing with a newer term than the leader has here can be in its log.
  const common = index === log.baseIndex ? index : log.lastUpTo(previousTerm, index - 1);
  truncate(state, Math.max(common, kept));
  if (index === log.baseIndex && !state.isBaseExact) log.restart(index, previousTerm);
  return false;
}

function confirm(
  state: RaftState,
  { reply, inbox }: Omit<Arrived, 'message'>,
  term: number,
  index: number,
): void {
  if (inbox !== 0 && !reply.startsWith(progressPrefix)) return;
  state.sendOnceStored(reply, {
    kind: 'appendEntryResponse',
    term,
    index,
    peer: state.self,
    success: true,
  });
}

function storeAndConfirm(state: RaftState, arrived: Arrived): void {
  const { message: entry, inbox } = arrived;
  if (entry.entries.length > 0) {
    state.append(entry);
    state.effects.append.push(entry);
    state.isNew = false;
  }
  if (inbox === 0) noteComplete(state);
  state.commitTo(entry.commit);
  if (inbox === 0) state.levelIndex = Math.min(state.levelIndex, state.commitIndex);
  const { lastTerm, lastIndex } = state.log;
  confirm(state, arrived, lastTerm, lastIndex);
  if (inbox === 0) followTransfer(state, entry);
}

/** The log ends where the leader's does, which has everything that was ever committed. */
function noteComplete(state: RaftState): void {
  state.conflict = undefined;
  state.isInDoubt = false;
  state.wasComplete = true;
  if (!state.isJoining || !state.members.has(state.self)) return;
  state.isJoining = false;
  state.awaitLeader();
}

/** Only live: in a log it says who was chosen once. */
function followTransfer(state: RaftState, entry: AppendEntry): void {
  if (successorIn(entry) !== state.self || state.isJoining) return;
  if (state.isObserver) {
    // It hands over again at once. Members that are all observers must not do that in a circle.
    if (!state.mayBeCaretaker || state.nowMs - state.caretakerMs < raftTimes.electionMax) return;
    state.predecessor = entry.leader;
    state.caretakerMs = state.nowMs;
    state.isLogNeeded = true;
  }
  state.isSuccessor = true;
  state.electionMs = state.nowMs + raftTimes.transfer;
}

function successorIn({ entries }: AppendEntry): PeerId | undefined {
  if (entries.areNormal) return undefined;
  return [...entries].find(({ type }) => type === entryTypes.leaderTransfer)?.data.latin1Slice();
}

/** Stored entries never look like this, so it is none. */
function isSnapshot({ entries }: AppendEntry): boolean {
  if (entries.length !== 2) return false;
  const [snapshot, peers] = entries;
  return snapshot!.type === entryTypes.snapshot && peers!.type === entryTypes.peerState;
}

/** The leader's log begins behind it. It takes the place of a log that ends before, or has something else there. */
function installSnapshot(state: RaftState, entry: AppendEntry): void {
  const { previousTerm: term, previousIndex: index, entries } = entry;
  const { log, commitIndex, members } = state;
  if (index <= commitIndex || log.termAt(index) === term) return;
  // It would take the place of all that this server knows of its streams.
  if (state.conflict !== undefined && !state.rules.isManaged) return;
  const [snapshot, peers] = entries;
  try {
    members.restart(decodePeerState(peers!.data), index);
  } catch (error) {
    if (!(error instanceof RaftFormatError)) throw error;
    state.catchUp = undefined;
    return;
  }
  log.restart(index, term);
  state.isBaseExact = annexOf(peers!.data).length > 0;
  state.logBytes = 0;
  state.isNew = false;
  state.effects.install = { term, index, peerState: peers!.data, data: snapshot!.data };
  state.commitTo(index);
}
