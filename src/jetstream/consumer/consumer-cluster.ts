/** What consumers know of a cluster. Its code is loaded only by servers that are in one. */
import type { GroupMembership } from '../context/membership.ts';
import type { StreamContext } from '../stream/stream-context.ts';

interface Member {
  readonly stream: StreamContext;
  readonly name: string;
  readonly replica: GroupMembership | undefined;
}

export interface ConsumerCluster {
  /** Every consumer that the stream has anywhere is open here. Asked for each message. */
  knowsAll(stream: StreamContext): boolean;
  /** When the stream was created in the cluster. Files that were restored into it are older. 0: unknown. */
  createdNs?(stream: StreamContext): bigint;
  /** On its leader, again and again while nobody uses it. */
  onUnused(consumer: Pick<Member, 'stream' | 'name'>): void;
}

const caughtUpMsMax = 2000;

/** Lets a follower apply what it has got: publishers may have heard already that it is stored. */
export function streamCaughtUp(stream: StreamContext): Promise<void> | undefined {
  const { replica } = stream;
  if (replica === undefined || stream.leads) return undefined;
  const { group } = replica;
  const { lastIndex } = group.core;
  const isThere = () => !group.isCurrent || replica.lag > 0 || group.applied >= lastIndex;
  return group.changes
    .until(isThere, caughtUpMsMax)
    .then(() => stream.account.js.committer.settled());
}

/** This server's replica of the stream does not reach so far. */
export function isAheadOfReplica({ replica, store }: StreamContext, sequence: number): boolean {
  return replica !== undefined && sequence > store.state().lastSequence;
}

/** A member whose replica of the stream is being filled leaves the lead to one that has the messages. */
export function abstainWhileLacking({ replica, stream }: Member): void {
  void replica?.group.abstain('lacksMessages', (stream.replica?.lag ?? 0) > 0);
}
