/**
 * The inputs and outputs of a `RaftCore`. Reply subjects are passed through unchanged, since a response needs nothing
 * else.
 */
import type { AppendEntry } from './append-entry.ts';
import type { AppendEntryResponse, VoteRequest, VoteResponse } from './messages.ts';
import type { Snapshot } from './snapshot-file.ts';
import type { PeerId } from './words.ts';

export type RaftMessage = AppendEntry | AppendEntryResponse | VoteResponse | VoteRequest;

export interface Incoming {
  readonly message: RaftMessage;
  /** The reply subject, or empty. */
  readonly reply: string;
  /** The inbox on which it arrived: 0 for the ordinary ones, otherwise that of a catch-up (`Outgoing.inbox`). */
  readonly inbox: number;
  /** Set on a response to the heartbeat of a round (`Outgoing.round`). */
  readonly round?: number | undefined;
}

/** Destinations that stand in place of a reply subject. */
export const targets = {
  /** The subject of the group for this kind of message. What a server sends there does not come back to it. */
  everyone: '*',
  /** This core's own `receive`. A candidate's own vote counts once it is durable, like all others. */
  oneself: '.',
} as const;

/** A leader asks its members to confirm an entry as soon as they have written it (early-commit.ts). */
export type EarlyRequest = 'instead of a sync' | 'beside a sync';

/** A leader asks for a receipt (receipts.ts), in place of the usual confirmation or before it. */
export type ReceiptRequest = 'a receipt' | 'a receipt and a sync';

/** What a leader wants in response, if not the usual. A heartbeat that only announces a commit needs no response. */
export type ResponseRequest = EarlyRequest | ReceiptRequest | 'nothing';

export interface Outgoing {
  readonly to: string;
  readonly message: RaftMessage;
  /** Where it is to be answered: 0 for the ordinary inbox, else one for this catch-up alone. */
  readonly inbox: number;
  /** Set on a heartbeat whose responses must be distinguished from all others (read-rounds.ts). */
  readonly round?: number;
  /** Set by the driver on a live append entry. */
  readonly asks?: ResponseRequest;
}

export interface HardState {
  readonly term: number;
  readonly vote: PeerId;
}

/**
 * Entries to read from the log and send to a peer that is missing them: stored append entries with the leader's term
 * (`withLeaderTerm`), from `from` to `through`, until they have `bytes` or a little more. Report each with
 * `RaftCore.onSent`. A caller whose read takes time must ask `RaftCore.catchUpWork` again before it sends.
 */
export interface CatchUpWork {
  readonly peer: PeerId;
  readonly to: string;
  readonly inbox: number;
  /**
   * The snapshot (`snapshotEntry`) is sent first, and answered on the ordinary inbox. Report that with
   * `RaftCore.onSnapshotSent`.
   */
  readonly snapshot: boolean;
  readonly from: number;
  readonly through: number;
  readonly bytes: number;
}

/** The driver carries these out in this order after each call of the core, and then clears them. */
export class Effects {
  /** The index after which the log is truncated; -1 for no truncation. */
  truncateTo = -1;
  hardState: HardState | undefined;
  /** The leader's state takes the place of the log. */
  install: Snapshot | undefined;
  append: AppendEntry[] = [];
  atOnce: Outgoing[] = [];
  /** Sent when everything above, and the effects of all earlier calls, are durable. */
  onceStored: Outgoing[] = [];
  catchUp: CatchUpWork[] = [];
  /** The committed index to apply through, after the snapshot if one was installed. 0 if nothing new is committed. */
  applyThrough = 0;
  /**
   * Set when this member becomes or stops being the leader. A leader has applied everything that its predecessors
   * committed.
   */
  leads: boolean | undefined;
  /** It was the leader, was removed from the group, and has transferred leadership. */
  isRemoved = false;

  /** Starts new lists, so the caller may keep the old ones. That also costs less than emptying them. */
  clear(): void {
    this.truncateTo = -1;
    this.hardState = undefined;
    this.install = undefined;
    this.append = [];
    this.atOnce = [];
    this.onceStored = [];
    this.catchUp = [];
    this.applyThrough = 0;
    this.leads = undefined;
    this.isRemoved = false;
  }
}
