/** What a Raft group is about: the same entries make the same state on all members. */
import type { AppendEntry } from '../../../raft/append-entry.ts';

/** `apply`, `restoreSnapshot` and `encodeState` never overlap. If one fails the member stops to apply (`RaftGroup.problem`). */
export interface StateMachine {
  /** The entries of one index, with those of Raft itself about members. A start applies again what no snapshot covers. */
  apply(entry: AppendEntry): void | Promise<void>;
  /** Everything that was applied so far, for a snapshot. Undefined: not at this index. */
  encodeState(): Buffer | undefined | Promise<Buffer | undefined>;
  /** What it has before the first entry of its log; from now on only the log changes it. Undefined: nothing. */
  encodeFirstState?(): Buffer | undefined | Promise<Buffer | undefined>;
  /** What else a snapshot is to say, which only tnatsd reads. Called right after `encodeState`. */
  encodeAnnex?(): Buffer | undefined;
  /** Resolves when what a snapshot relies on, and does not hold itself, is durable. */
  whenDurable?(): Promise<void>;
  /** A snapshot takes the place of the state: the own one at a start, or the leader's. */
  restoreSnapshot(state: Buffer, index: number, annex: Buffer): void | Promise<void>;
  /** False: the leader's snapshot has nothing that the member does not have from its own log. */
  isChangedBy?(state: Buffer): boolean;
  /** Begins to lead, with everything of its predecessors applied, or ends: then proposals may commit or not. */
  onLeader(leads: boolean): void;
  /** Once: everything is applied that the files knew to be committed. */
  onRecovered?(): void;
  /** It follows a leader and lacks nothing, which was not so a moment ago. */
  onCurrent?(): void;
  /** Another server leads, or none; or the members are others. */
  onChange?(): void;
  /** After each step of the core, which may have begun or ended a catch-up. */
  onStep?(): void;
  /** Its leader has another log. True: it has nothing to lose, and is now as before the first entry. */
  beginAgain?(): boolean;
  /** Once: the group does nothing any more. */
  onClosed?(): void;
  /** A follower wants this op proposed. Nobody has checked it. */
  onForwarded?(op: Buffer): void;
}
