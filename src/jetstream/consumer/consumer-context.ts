/** What the parts of a consumer see of it (consumer.ts). Each picks what it needs. */

import type { InternalHandler } from '../../deliver/internal-client.ts';
import type { ConsumerStore } from '../../store/consumer-store.ts';
import type { Subscription } from '../../subject/subscription.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import type { ConsumerSettings } from '../config/consumer-settings.ts';
import type { AccountContext } from '../context/account-context.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import type { GroupMembership } from '../context/membership.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import type { ReaderKeeper } from './consumer-cluster.ts';
import type { ConsumerEvents } from './consumer-events.ts';
import type { ConsumerInfo } from './consumer-info.ts';
import type { FirstValues } from './first-values.ts';
import type { PendingCount } from './pending-count.ts';
import type { Retention } from './retention.ts';
import type { DeliveryState } from './state/delivery-state.ts';
import type { InfoMarks } from './state/info-marks.ts';
import type { SkipList } from './state/skip-list.ts';

export interface ConsumerContext {
  readonly host: JetStreamHost;
  readonly account: AccountContext;
  readonly stream: StreamContext;
  readonly name: string;
  /** For the log. */
  readonly label: string;
  /** Nanoseconds since 1970. */
  readonly createdNs: bigint;
  readonly config: ConsumerConfig;
  readonly settings: ConsumerSettings;
  /** Undefined for a consumer of a mirror or source, and for a reader: their state is not stored. */
  readonly store: ConsumerStore | undefined;
  /** Set for a reader in a cluster. */
  readonly keeper: ReaderKeeper | undefined;
  /** What is written, and what the stream's retention goes by. */
  readonly committed: DeliveryState;
  /** The newest that this server knows: on the leader of a group it is ahead of `committed`. */
  readonly state: DeliveryState;
  readonly skipList: SkipList;
  /** Set while a watch or a list of keys delivers what was there at its beginning. */
  readonly firstValues: FirstValues | undefined;
  readonly marks: InfoMarks;
  /** num_pending. */
  readonly count: PendingCount;
  readonly events: ConsumerEvents;
  readonly retention: Retention;
  /** While it is a member of a Raft group. */
  readonly replica: GroupMembership | undefined;
  /** Its state changes by what happens on this server, and not by what another one tells. */
  readonly isLeader: boolean;
  /** The meta group of a cluster knows it, and decides where it lives and when it ends. */
  readonly isAssigned: boolean;
  readonly isPaused: boolean;
  /** Counting anew, starting, resetting: nothing is delivered meanwhile. */
  readonly isHalted: boolean;
  readonly closed: boolean;
  /** The wall clock, which may jump: for times that are shown or stored. */
  readonly nowMs: number;
  /** For how long something waits, or is quiet. */
  readonly steadyMs: number;
  /** Halts deliveries until the function returned is called. */
  halt(): () => void;
  /** The state is other than what is on disk. */
  changed(): void;
  /** What follows from a change that is durable already did not work out: counts and retention may be behind. */
  complain(error: unknown): void;
  /** Subscribes in its account. Other servers may learn of a reader's subscription some milliseconds later. */
  subscribe(subject: string, handler: InternalHandler): Subscription;
  /** Nobody used it for its inactive threshold. */
  onUnused(): void;
  /** See consumer-reset.ts. */
  reset(sequence: bigint): Promise<bigint>;
  info(): ConsumerInfo;
}
