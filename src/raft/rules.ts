import type { PeerId } from './words.ts';

/** Times and limits of nats-server 2.15.2, in ms. All members of a group should have the same. */
export const raftTimes = {
  heartbeat: 1000,
  electionMin: 4000,
  electionMax: 9000,
  /** For a member that refused a vote because it knows more. */
  campaignMin: 100,
  campaignMax: 800,
  /** For whom the leader chose as its successor. */
  transfer: 10,
  /** When the leader is known to be gone: between the turns of the members to campaign. */
  turn: 300,
  /** Before a split vote is repeated. */
  split: 100,
  /** For the preferred first leader of a new group. */
  preferred: 50,
  /** Before an observer campaigns as a caretaker: members that can lead go first. */
  caretaker: 1500,
  observer: 48 * 3_600_000,
  /** Before a member that has not applied everything looks again. */
  applying: 1000,
  /** Without a majority for so long, a leader steps down; looked at as often. */
  lostQuorum: 10_000,
  /** A peer is live when it was heard within. */
  live: 3000,
  /** A follower that got nothing for so long asks again. */
  catchUpStalled: 2000,
  /** A leader gives up a catch-up whose follower has neither confirmed nor asked for so long. */
  catchUpAbandoned: 10_000,
  /** An open group does not take a removed peer back before. */
  removed: 5 * 60_000,
  /** A quorum that an operator lowered holds so long. */
  rescue: 5 * 60_000,
} as const;

export const raftLimits = {
  /** More is not applied: the member rests until it is below the second pair. */
  pendingEntries: 100_000,
  pendingBytes: 2 ** 30,
  restedEntries: 10_000,
  restedBytes: 128 * 2 ** 20,
  /** Sent to a member that catches up, and not confirmed. */
  catchUpBytes: 2 * 2 ** 20,
  /** A candidate remembers the answers of so many servers that are not members. */
  outsiders: 10_000,
} as const;

export interface RaftRules {
  /**
   * Members of a managed group come and go as its leader is told. An open one, of which there is only `_meta_`,
   * takes in everybody whom its leader hears.
   */
  readonly isManaged: boolean;
  /**
   * The servers that run the group, as known from outside its log. A unanimous election needs all of them, and waits while this
   * returns undefined. The default is the members.
   */
  readonly servers?: () => readonly PeerId[] | undefined;
}
