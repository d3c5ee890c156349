/**
 * Bringing a member up to date. A follower that cannot place an append entry answers with its own last one and an inbox
 * for this purpose. The leader sends there what follows in its log, and first its snapshot if the log no longer goes
 * back so far. The follower confirms on another inbox, which tells the leader how fast it may go on and never counts
 * for a quorum. What comes live meanwhile is dropped; if it was something, there is another, short round.
 *
 * Slowness voids nothing. A follower that asks again names the same inbox, so what is on its way still counts, and the
 * leader goes on with that catch-up unless something that it has sent stays unconfirmed.
 */
import { invariant } from '../base/invariant.ts';
import type { AppendEntry } from './append-entry.ts';
import type { CatchUpWork } from './effects.ts';
import type { PeerCatchUp, Progress } from './leadership.ts';
import type { AppendEntryResponse } from './messages.ts';
import type { RaftState } from './raft-state.ts';
import { raftLimits, raftTimes } from './rules.ts';

// ---- the leader ----

/**
 * The last entry that both may have. Where terms differ nothing with a newer term than the follower's can be in its log,
 * so it goes back by whole terms.
 */
function commonIndex({ log }: RaftState, { term, index }: AppendEntryResponse): number {
  return log.termAt(index) === term ? index : log.lastUpTo(term, index - 1);
}

export function startCatchUp(
  state: RaftState,
  response: AppendEntryResponse,
  to: string,
  progress: Progress,
): void {
  const { log, nowMs } = state;
  const { catchUps } = state.leadership!;
  // Cut off since then: the follower sees that for itself with the next append entry.
  if (response.index > log.lastIndex) return;
  // It may have lost something, so nothing is taken for granted.
  progress.matchIndex = response.index;
  progress.target = log.lastIndex;
  const known = catchUps.get(response.peer);
  const run = known?.to === to && !isLost(known, nowMs) ? known : newRun(state, response, to);
  run.through = log.lastIndex;
  run.lastContactMs = nowMs;
  catchUps.set(run.peer, run);
  goOn(state, run);
}

/** What was sent should have been confirmed by now. */
function isLost({ sent, awaitedMs }: PeerCatchUp, nowMs: number): boolean {
  return sent.size > 0 && nowMs - awaitedMs > raftTimes.catchUpStalled / 2;
}

function newRun(state: RaftState, response: AppendEntryResponse, to: string): PeerCatchUp {
  const { log, nowMs } = state;
  const common = commonIndex(state, response);
  return {
    peer: response.peer,
    to,
    inbox: ++state.inboxes,
    askedIndex: response.index,
    through: log.lastIndex,
    needsSnapshot: common < log.baseIndex,
    next: Math.max(common, log.baseIndex) + 1,
    sent: new Map(),
    sentBytes: 0,
    awaitedMs: nowMs,
    lastContactMs: nowMs,
  };
}

/** What may be sent now; undefined: nothing. */
export function workOf(run: PeerCatchUp): CatchUpWork | undefined {
  const { peer, to, inbox, needsSnapshot: snapshot, next: from, through } = run;
  const bytes = raftLimits.catchUpBytes - run.sentBytes;
  if (!snapshot && (from > through || bytes <= 0)) return undefined;
  return { peer, to, inbox, snapshot, from, through, bytes };
}

function goOn(state: RaftState, run: PeerCatchUp): void {
  const work = workOf(run);
  if (work !== undefined) state.effects.catchUp.push(work);
  else endIfDone(state, run);
}

function endIfDone({ leadership }: RaftState, run: PeerCatchUp): void {
  if (run.next > run.through && run.sent.size === 0) leadership!.catchUps.delete(run.peer);
}

function runOf({ leadership }: RaftState, inbox: number): PeerCatchUp | undefined {
  for (const run of leadership?.catchUps.values() ?? []) if (run.inbox === inbox) return run;
  return undefined;
}

/** Nobody confirms a snapshot: if it is lost, the follower asks again. */
export function noteSnapshotSent(state: RaftState, inbox: number): void {
  const run = runOf(state, inbox);
  if (run === undefined) return;
  run.needsSnapshot = false;
  endIfDone(state, run);
}

/** An entry of `bytes` has left for this inbox. */
export function noteSent(state: RaftState, inbox: number, index: number, bytes: number): void {
  const run = runOf(state, inbox);
  if (run === undefined) return;
  invariant(index === run.next && !run.needsSnapshot, 'a catch-up is sent in order');
  if (run.sent.size === 0) run.awaitedMs = state.nowMs;
  run.next = index + 1;
  run.sent.set(index, bytes);
  run.sentBytes += bytes;
}

/** A confirmation stands for everything before it, too. */
export function processProgress(
  state: RaftState,
  response: AppendEntryResponse,
  inbox: number,
): void {
  const run = runOf(state, inbox);
  if (run === undefined || !response.success || response.peer !== run.peer) return;
  run.lastContactMs = state.nowMs;
  run.awaitedMs = state.nowMs;
  const progress = state.leadership!.progress.get(run.peer);
  if (progress !== undefined) progress.respondedMs = state.nowMs;
  for (const [index, bytes] of run.sent) {
    if (index > response.index) break;
    run.sent.delete(index);
    run.sentBytes -= bytes;
  }
  goOn(state, run);
}

/** Who confirms a live entry behind those that it had when it asked needs no more of its catch-up. */
export function noteLiveResponse(
  { leadership }: RaftState,
  { peer, index }: AppendEntryResponse,
): void {
  const { catchUps } = leadership!;
  if (catchUps.size > 0 && index > (catchUps.get(peer)?.askedIndex ?? index)) catchUps.delete(peer);
}

/** Gives up who is silent, and who needs what a snapshot has replaced. Both ask again. */
export function checkCatchUps({ leadership, log, nowMs }: RaftState): void {
  for (const [peer, run] of leadership?.catchUps ?? []) {
    const isSilent = nowMs - run.lastContactMs > raftTimes.catchUpAbandoned;
    if (isSilent || run.next <= log.baseIndex) leadership!.catchUps.delete(peer);
  }
}

// ---- the follower ----

/** Cannot place this one: tells what it has and where it wants the rest. */
export function askForCatchUp(state: RaftState, entry: AppendEntry, reply: string): void {
  const { log, self, nowMs } = state;
  const inbox = state.catchUp?.inbox ?? ++state.inboxes;
  state.levelIndex = Number.POSITIVE_INFINITY;
  state.catchUp = {
    inbox,
    term: entry.previousTerm,
    index: entry.previousIndex,
    seenIndex: log.lastIndex,
    seenMs: nowMs,
  };
  const { lastTerm: term, lastIndex: index } = log;
  state.send(
    reply,
    { kind: 'appendEntryResponse', term, index, peer: self, success: false },
    inbox,
  );
}

export function hasCaughtUp({ catchUp, log }: RaftState): boolean {
  return catchUp !== undefined && log.lastTerm >= catchUp.term && log.lastIndex >= catchUp.index;
}

/** Nothing came for a while. Only who asks notices. */
export function isStalled({ catchUp, log, nowMs }: RaftState): boolean {
  if (catchUp === undefined) return false;
  if (catchUp.seenIndex === log.lastIndex) return nowMs - catchUp.seenMs > raftTimes.catchUpStalled;
  catchUp.seenIndex = log.lastIndex;
  catchUp.seenMs = nowMs;
  return false;
}
