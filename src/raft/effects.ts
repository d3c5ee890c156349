/**
 * What goes in and out of a `RaftCore`. Subjects of replies are passed through as they are: who answers one needs
 * nothing else.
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
  /** On whose inbox it came: 0 for the ordinary ones, else that of a catch-up (`Outgoing.inbox`). */
  readonly inbox: number;
  /** Of a response to the heartbeat of a round (`Outgoing.round`). */
  readonly round?: number | undefined;
}

/** Instead of a reply subject. */
export const targets = {
  /** The subject of the group for this kind of message. What a server sends there does not come back to it. */
  everyone: '*',
  /** `receive` of this very core: a candidate's own vote counts once it is durable, like all others. */
  oneself: '.',
} as const;

/** A leader asks its members to confirm an entry as soon as they have written it (early-commit.ts). */
export type EarlyRequest = 'instead of a sync' | 'beside a sync';

export interface Outgoing {
  readonly to: string;
  readonly message: RaftMessage;
  /** Where it is to be answered: 0 for the ordinary inbox, else one for this catch-up alone. */
  readonly inbox: number;
  /** Of a heartbeat whose responses are to be told from all others (read-rounds.ts). */
  readonly round?: number;
  /** Of a live append entry. The driver sets it. */
  readonly early?: EarlyRequest;
}

export interface HardState {
  readonly term: number;
  readonly vote: PeerId;
}

/**
 * To be read from the log and sent to a peer that lacks it: stored append entries with the leader's term
 * (`withLeaderTerm`), from `from` to `through`, until they have `bytes` or a little more. `RaftCore.onSent` hears of each.
 * Who takes time to read asks `RaftCore.catchUpWork` again before it sends.
 */
export interface CatchUpWork {
  readonly peer: PeerId;
  readonly to: string;
  readonly inbox: number;
  /** First the snapshot (`snapshotEntry`), to be answered on the ordinary inbox. `RaftCore.onSnapshotSent` hears of it. */
  readonly snapshot: boolean;
  readonly from: number;
  readonly through: number;
  readonly bytes: number;
}

/** To be done in this order, after each call of the core, and then cleared. */
export class Effects {
  /** The log ends there; -1: as before. */
  truncateTo = -1;
  hardState: HardState | undefined;
  /** The leader's state takes the place of the log. */
  install: Snapshot | undefined;
  readonly append: AppendEntry[] = [];
  readonly atOnce: Outgoing[] = [];
  /** When everything above is durable, and all that earlier calls gave. */
  readonly onceStored: Outgoing[] = [];
  readonly catchUp: CatchUpWork[] = [];
  /** What is committed: to be applied, the snapshot first if one was installed. 0: nothing new. */
  applyThrough = 0;
  /** Begins or ends to lead. A leader has applied everything that its predecessors committed. */
  leads: boolean | undefined;
  /** It led, was taken out of the group, and has handed over: it does nothing any more. */
  isRemoved = false;

  clear(): void {
    this.truncateTo = -1;
    this.hardState = undefined;
    this.install = undefined;
    this.append.length = 0;
    this.atOnce.length = 0;
    this.onceStored.length = 0;
    this.catchUp.length = 0;
    this.applyThrough = 0;
    this.leads = undefined;
    this.isRemoved = false;
  }
}
