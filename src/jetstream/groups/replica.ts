/** A stream or consumer that is a member of a Raft group, as the cluster layer sees it. */
import type { InternalClient } from '../../deliver/internal-client.ts';
import type { RaftGroup, RaftGroupRules } from './raft-group.ts';
import type { RaftGroups } from './raft-groups.ts';

export interface ReplicaParts {
  readonly groups: RaftGroups;
  readonly rules: RaftGroupRules;
  /** In the system account. */
  readonly system: InternalClient;
  /** It has begun to serve clients, or has ended. */
  onLeader(leads: boolean): void;
  /** See `StateMachine.onChange`. */
  onChange(): void;
}

/** It ends with its stream or consumer: the group is closed when that stops, and destroyed when that is deleted. */
export interface Replica {
  readonly group: RaftGroup;
  /** Why its data cannot be relied on now, in the words of /healthz. */
  readonly problem: string | undefined;
  /** Destroys the group and keeps the data. Nobody is served until it begins alone, or joins another group. */
  dissolve(): Promise<void>;
}
