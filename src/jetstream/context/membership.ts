/** What a stream or consumer sees of the Raft group that it is a member of (replication/). */

import type { Feature } from '../../base/features.ts';
import type { RaftCore } from '../../raft/raft-core.ts';
import type { PeerId } from '../../raft/words.ts';
import type { Condition } from './condition.ts';
import type { Reason } from './standing.ts';

export interface GroupView {
  readonly name: string;
  /** To look at. */
  readonly core: RaftCore;
  readonly leads: boolean;
  /** It leads, or follows a leader that it has heard lately and lacks nothing of its log. */
  readonly isCurrent: boolean;
  /** It has been cut off from its group, or behind it, for longer than an election takes. */
  readonly isStale: boolean;
  /** It leads, and has begun to hand over. */
  readonly isHandingOver: boolean;
  /** A time on the monotonic clock. */
  readonly openedMs: number;
  /** The index up to which the log is applied. */
  readonly applied: number;
  readonly changes: Pick<Condition, 'until'>;
  /** Hands over, to `preferred` if that is there. */
  stepDown(preferred?: PeerId): Promise<void>;
  /** Adds or removes a reason not to lead. */
  abstain(reason: Reason, holds?: boolean): Promise<void>;
  /** A client waits for the group. If it has no leader, it elects before the groups that nobody waits for. */
  onNeeded(): void;
  close(): Promise<void>;
  /** Ends it without a successor or a snapshot. */
  end(): Promise<void>;
  /** Removes its files, too. */
  destroy(): Promise<void>;
}

export interface GroupMembership {
  readonly group: GroupView;
  /** Why its data cannot be relied on now, in the words of /healthz. */
  readonly error: string | undefined;
  /** It has other data than the majority of its group, or no majority has the same. */
  readonly differs: boolean;
  /** Of a leader: a member is not known to have the feature. `evenSilent`: also one that was never heard. */
  hasMemberWithout(feature: Feature, evenSilent: boolean): boolean;
}
