/** A stream or consumer that is a member of a Raft group, as the cluster layer sees it. */

import type { Feature } from '../../base/features.ts';
import type { InternalClient } from '../../deliver/internal-client.ts';
import type { PeerId } from '../../raft/words.ts';
import type { GroupMembership } from '../context/membership.ts';
import type { CheckExchange } from './check/check-exchange.ts';
import type { FormerLog } from './driver/former-log.ts';
import type { RaftGroupRules } from './driver/group-rules.ts';
import type { RaftGroup } from './driver/raft-group.ts';
import type { RaftGroups } from './driver/raft-groups.ts';

/** A place in the log of the meta group. */
export interface MetaPosition {
  readonly term: number;
  readonly index: number;
}

/** Before the first entry. */
export const noPosition: MetaPosition = { term: 0, index: 0 };

/** What the meta group wants, as far as this server has applied its log. */
export interface Assigned<Config> {
  readonly config: Config;
  readonly position: MetaPosition;
}

export const isBefore = (one: MetaPosition, other: MetaPosition): boolean =>
  one.term < other.term || (one.term === other.term && one.index < other.index);

/** The steps of a planned change of leader in which other servers take part (meta/handovers.ts). */
export interface Handover {
  /** Resolves when the servers hold new requests for the successor, or with false if the group is not able to end such a hold. */
  hold(): Promise<boolean>;
  /** Resolves when nothing more is on its way between this server and the others, or with false if it is cut off. */
  flush(): Promise<boolean>;
  /** Resolves when what this server has published itself is at the leaders of the streams that store it. */
  passOn(): Promise<void>;
}

export interface ReplicaParts {
  readonly groups: RaftGroups;
  readonly rules: RaftGroupRules;
  readonly checks: CheckExchange;
  /** In the system account. */
  readonly system: InternalClient;
  /** Whether that server is known to be a tnatsd that can do this. */
  readonly hasFeature: (peer: PeerId, feature: Feature) => boolean;
  /** Whether that server has said what it can do, now or before this one was restarted. */
  readonly isKnown: (peer: PeerId) => boolean;
  /** One of its servers is known to be no tnatsd. */
  readonly isMixed: () => boolean;
  readonly handover: Handover;
  /** It has begun to serve clients, or has ended. */
  onLeader(leads: boolean): void;
  /** See `StateMachine.onChange`. */
  onChange(): void;
}

/** It ends with its stream or consumer: the group is closed when that stops, and destroyed when that is deleted. */
export interface Replica extends GroupMembership {
  readonly group: RaftGroup;

  /**
   * Ends the group and keeps its log. What was applied is durable in the store. Nobody is served until it begins alone, or
   * joins another group. Rejects with the error of the disk; it can be tried again.
   */
  leave(): Promise<FormerLog>;
}
