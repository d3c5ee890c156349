/**
 * A core in the place of a member of a recorded nats-server group: it hears what that one heard, and must answer the
 * same bytes to the same subjects.
 */

import { decodeAppendEntry } from '../../../src/raft/append-entry.ts';
import type { Outgoing } from '../../../src/raft/effects.ts';
import {
  decodeAppendEntryResponse,
  decodeVoteRequest,
  decodeVoteResponse,
  encodeAppendEntryResponse,
  encodeVoteResponse,
} from '../../../src/raft/messages.ts';
import type { PeerState } from '../../../src/raft/peer-state.ts';
import { RaftCore } from '../../../src/raft/raft-core.ts';
import { raftTimes } from '../../../src/raft/rules.ts';
import { RaftFormatError } from '../../../src/raft/words.ts';
import { type Recorded, readRecording } from './recorded.ts';

export interface Part {
  readonly recording: string;
  readonly group: string;
  readonly peer: string;
  readonly peers: PeerState;
  /** Where the log ended at first, and what was committed. */
  readonly log: { readonly term: number; readonly index: number };
  /** For whom it had voted in that term. */
  readonly vote: string;
  /** It was down until then. */
  readonly fromSeconds?: number;
}

const msOf = (message: Recorded): number => message.seconds * 1000;

/** `subject hex`, and the catch-up inbox where there is one. */
function show(subject: string, bytes: Buffer, asks: boolean): string {
  return `${subject} ${bytes.toString('hex')}${asks ? ' asks' : ''}`;
}

function answerOf(outgoing: Outgoing): string[] {
  const { to, message, inbox } = outgoing;
  if (message.kind === 'appendEntryResponse')
    return [show(to, encodeAppendEntryResponse(message), inbox !== 0)];
  return message.kind === 'voteResponse' ? [show(to, encodeVoteResponse(message), false)] : [];
}

const isAbout = (message: Recorded, area: string, { group }: Part): boolean =>
  message.subject === `$NRG.${area}.${group}`;

const isPreVote = (message: Recorded, part: Part): boolean =>
  isAbout(message, 'V', part) && message.bytes.subarray(0, 8).equals(Buffer.alloc(8));

/** What the real member answered to messages of this group, and the inboxes where it was caught up. */
function toldBy(part: Part, messages: readonly Recorded[]): { told: string[]; inboxes: string[] } {
  const replies = new Set(
    messages
      .filter((one) => isAbout(one, 'AE', part) || isAbout(one, 'V', part))
      .map((one) => one.reply),
  );
  const told: string[] = [];
  const inboxes: string[] = [];
  for (const { subject, reply, bytes } of messages) {
    if (inboxes.includes(subject)) replies.add(reply);
    if (!replies.has(subject) && !subject.startsWith('$NRG.CP.')) continue;
    const who =
      bytes.length === 17 ? decodeVoteResponse(bytes).voter : decodeAppendEntryResponse(bytes).peer;
    if (who !== part.peer) continue;
    told.push(show(subject, bytes, reply !== ''));
    if (reply !== '') inboxes.push(reply);
  }
  return { told, inboxes };
}

/** The recording leaves out repeated heartbeats: who comes back hears the last one, and once more at the end. */
function heardBy(part: Part, messages: readonly Recorded[]): readonly Recorded[] {
  const { fromSeconds } = part;
  if (fromSeconds === undefined) return messages;
  const isEarlier = ({ seconds }: Recorded): boolean => seconds < fromSeconds;
  const last = messages.findLast((one) => isEarlier(one) && isAbout(one, 'AE', part))!;
  return [last, ...messages.filter((one) => !isEarlier(one)), last];
}

export function followRecording(part: Part): { answers: string[]; expected: string[] } {
  const { recording, group, peer, peers, log, vote } = part;
  const messages = readRecording(recording);
  const restored = {
    term: log.term,
    vote,
    snapshot: log,
    peers,
    log: [],
    commit: 0,
    isNew: false,
    isJoining: false,
    isInDoubt: false,
  };
  const isManaged = group !== '_meta_';
  // Elections are not its own: it waits for ever.
  const random = { below: (n: number): number => n - 1 };
  const core = new RaftCore(peer, restored, { rules: { isManaged }, random, nowMs: 0 });
  const answers: string[] = [];
  const flush = (): void => {
    const { effects } = core;
    for (const outgoing of [...effects.atOnce, ...effects.onceStored]) {
      answers.push(...answerOf(outgoing));
    }
    effects.clear();
  };
  flush();
  const { told, inboxes } = toldBy(part, messages);
  let delayMs = 0;
  for (const recorded of heardBy(part, messages)) {
    // Two deliberate differences: term 0 is a pre-vote, and a follower that hears its leader ignores vote requests.
    if (isPreVote(recorded, part)) continue;
    if (isAbout(recorded, 'V', part)) delayMs += raftTimes.live;
    const heard = { ...recorded, seconds: recorded.seconds + delayMs / 1000 };
    hear(core, heard, part, inboxes.indexOf(heard.subject) + 1);
    core.onApplied(core.commitIndex, msOf(heard));
    flush();
  }
  // It leaves out repeated answers, too.
  return { answers: [...new Set(answers)], expected: [...new Set(told)] };
}

/** `inbox`: the number that the core gave it, if it is one where it is caught up. */
function hear(core: RaftCore, heard: Recorded, part: Part, inbox: number): void {
  const { reply, bytes } = heard;
  try {
    if (inbox > 0 || isAbout(heard, 'AE', part)) {
      const message = decodeAppendEntry(bytes);
      if (message.leader !== part.peer) core.receive({ message, reply, inbox }, msOf(heard));
    } else if (isAbout(heard, 'V', part)) {
      const message = decodeVoteRequest(bytes);
      if (message.candidate !== part.peer) core.receive({ message, reply, inbox }, msOf(heard));
    }
  } catch (error) {
    if (!(error instanceof RaftFormatError)) throw error;
  }
}
