/** The state that a Raft group replicates. The same entries produce the same state on all members. */
import type { AppendEntry } from '../../../raft/append-entry.ts';

/** `apply`, `restoreSnapshot` and `encodeState` never overlap. If one fails, the member stops applying (`GroupFaults.error`). */
export interface StateMachine {
  /**
   * Applies the entries of one index, including Raft's own membership entries. A start applies again all that no snapshot
   * covers.
   */
  apply(entry: AppendEntry): void | Promise<void>;
  /** Called before the group starts, with the state in this member's own snapshot if it has one. */
  onOpened?(state: Buffer | undefined): void;
  /** Whether nothing on this follower waits for entries, so that they may be applied a few milliseconds later (apply-pace.ts). */
  mayLag?(): boolean;
  /** Whether this follower must not store entries now. It catches up later. */
  lacksSpace?(): boolean;
  /** Everything that was applied so far, for a snapshot. Undefined: not at this index. */
  encodeState(): Buffer | undefined | Promise<Buffer | undefined>;
  /** Encodes the state from before the first log entry; from now on only the log changes it. Undefined if there is none. */
  encodeFirstState?(): Buffer | undefined | Promise<Buffer | undefined>;
  /** Encodes extra snapshot data that only tnatsd reads. Called right after `encodeState`. */
  encodeAnnex?(): Buffer | undefined;
  /** Resolves when what a snapshot relies on, and does not hold itself, is durable. */
  whenDurable?(): Promise<void>;
  /** Replaces the state with a snapshot: this member's own at a start, or the leader's. */
  restoreSnapshot(state: Buffer, index: number, annex: Buffer): void | Promise<void>;
  /** False: the leader's snapshot has nothing that the member does not have from its own log. */
  isChangedBy?(state: Buffer): boolean;
  /**
   * Called when this member becomes the leader, with all earlier entries applied, or stops leading. Its open proposals may then
   * commit or not.
   */
  onLeader(leads: boolean): void;
  /** Called once, when all entries that the files record as committed are applied. */
  onRecovered?(): void;
  /** Called when a follower has caught up with its leader. */
  onCurrent?(): void;
  /** Called when the leader or the membership has changed. */
  onChange?(): void;
  /** Called on a leader when all its proposals have left, in entries up to this index. */
  onSent?(index: number): void;
  /** After each step of the core, which may have begun or ended a catch-up. */
  onStep?(): void;
  /**
   * Called when the leader has a different log. Returns true if the machine had nothing to lose, and is back in its initial
   * state.
   */
  beginAgain?(): boolean;
  /** A short text that is equal on members with equal states. They compare it when they fall asleep. */
  digest?(): string | undefined;
  /** Called on a follower whose digest differs from its leader's. */
  onOtherDigest?(): void;
  /** Called on a leader that offers its members to sleep, and when it withdraws that. */
  onSleep?(): void;
  onWake?(): void;
  /** Called when a leader that had to wait may wake its group. */
  onTurn?(): void;
  /** Whether nothing is due, so that other groups may elect and catch up first. */
  isIdle?(): boolean;
  /** Whether its followers may learn of a commit late: by a few milliseconds, or by a second on a server with many groups. */
  mayNoticeLate?(): boolean;
  /** Its log has no data of users, so a short one is not worth a snapshot. */
  readonly keepsShortLog?: boolean;
  /** Called once, when the group has stopped. */
  onClosed?(): void;
  /** A follower wants this op proposed. Nobody has checked it. */
  onForwarded?(op: Buffer): void;
}
