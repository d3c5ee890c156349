/**
 * The state of a stream's replica, and the table of what a replica may do in each state. No other code decides that from single
 * facts. standing.ts has the reasons that any member of a Raft group can have, such as a wrong clock.
 */

/**
 * Why a store cannot be trusted. A fault survives restarts (stream/replica-file.ts), and ends with a repair. They are listed from
 * the mildest to the gravest, and the repair of each also covers those before it.
 */
export const faults = ['unverified', 'lacking', 'damaged', 'outvoted'] as const;

export type Fault = (typeof faults)[number];
export type ReplicaState = Fault | 'fetching' | 'correcting' | 'ahead' | 'withheld' | 'sound';

export interface ReplicaFacts {
  readonly fault: Fault | undefined;
  readonly isFetching: boolean;
  readonly isCorrectionDue: boolean;
  readonly isStoreAhead: boolean;
  readonly isWithheld: boolean;
}

export interface ReplicaRights {
  /** With `consumers`, a follower leaves direct gets to the other replicas. With `none`, every reader waits. */
  readonly reads: 'all' | 'consumers' | 'none';
  /** Whether it may lead the stream, and the replicated consumers of the stream. */
  readonly leads: boolean;
  /** Whether it takes snapshots, and sends its messages and its state to other members. */
  readonly isCopied: boolean;
  /** Whether its digest counts in the regular comparison of replicas. */
  readonly testifies: boolean;
  /** What /healthz reports. */
  readonly error: string | undefined;
}

export const differsError = 'stream differs from its other replicas';
const catchingUp = 'stream catching up';
const uncompared = 'stream may have removed messages, and must be compared with another replica';

// biome-ignore format: a table
export const replicaRights: Readonly<Record<ReplicaState, ReplicaRights>> = {
  /** The store is what the log has made of it. */
  sound:      { reads: 'all',       leads: true,  isCopied: true,  testifies: true,  error: undefined },
  /** The stream is being restored, and may still be removed. */
  withheld:   { reads: 'consumers', leads: true,  isCopied: true,  testifies: true,  error: undefined },
  /** After a start, the log has not reached the end of the store yet. A leader has applied its whole log. */
  ahead:      { reads: 'consumers', leads: true,  isCopied: true,  testifies: false, error: undefined },
  /** It was filled, and the log has not reached the state of the sender yet. So it lacks keys that were overwritten meanwhile. */
  correcting: { reads: 'consumers', leads: true,  isCopied: true,  testifies: false, error: undefined },
  /** It is getting the messages that follow the end of its store. */
  fetching:   { reads: 'consumers', leads: false, isCopied: false, testifies: false, error: catchingUp },
  /** A record of removals was lost, so the store may have messages that were removed. */
  unverified: { reads: 'none',      leads: false, isCopied: false, testifies: false, error: uncompared },
  /** Its files can be read, but another replica has messages that it does not have. */
  lacking:    { reads: 'none',      leads: false, isCopied: false, testifies: false, error: differsError },
  /** A file of its messages is damaged. */
  damaged:    { reads: 'none',      leads: false, isCopied: false, testifies: false, error: catchingUp },
  /** It has other messages than its group. */
  outvoted:   { reads: 'none',      leads: false, isCopied: false, testifies: false, error: differsError },
};

/** If several states apply, this is the one that allows the least. */
export function stateOf(facts: ReplicaFacts): ReplicaState {
  if (facts.fault !== undefined) return facts.fault;
  if (facts.isFetching) return 'fetching';
  if (facts.isCorrectionDue) return 'correcting';
  if (facts.isStoreAhead) return 'ahead';
  return facts.isWithheld ? 'withheld' : 'sound';
}

export function isGraver(fault: Fault, than: Fault | undefined): boolean {
  return than === undefined || faults.indexOf(fault) > faults.indexOf(than);
}
