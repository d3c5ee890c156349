/**
 * One consumer of a stream, as every server has it that holds it: its configuration and its committed state (state/).
 *
 * Its role is whether it has a `leader` (leader/). With one, the state changes by what clients of this server do; without, by
 * what its Raft group commits. A consumer that no meta group assigns has its leader from the beginning. In a cluster it gets
 * one when it begins alone or is elected (replication/consumer/), and drops it when the term ends. A leader that serves alone
 * stays while the consumer joins or leaves a group: only its commit log is exchanged, and clients notice nothing.
 */

import { errorText } from '../../base/error-text.ts';
import type { InternalHandler } from '../../deliver/internal-client.ts';
import type { ConsumerStore } from '../../store/consumer-store.ts';
import type { ConsumerState, ConsumerStateView } from '../../store/format/consumer-state.ts';
import type { Subscription } from '../../subject/subscription.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { reportedConfig } from '../config/consumer-definition.ts';
import type { ConsumerSettings } from '../config/consumer-settings.ts';
import { settingsOf } from '../config/consumer-settings.ts';
import type { AccountContext } from '../context/account-context.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';
import type { GroupMembership } from '../context/membership.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import type { CommitLog } from './commit-log.ts';
import type { ReaderKeeper } from './consumer-cluster.ts';
import type { ConsumerContext } from './consumer-context.ts';
import { ConsumerEvents } from './consumer-events.ts';
import type { ConsumerInfo } from './consumer-info.ts';
import { consumerInfo } from './consumer-info.ts';
import { resetConsumer } from './consumer-reset.ts';
import { noteCopierStart } from './copier-start.ts';
import type { FirstValues } from './first-values.ts';
import { ConsumerLeader } from './leader/consumer-leader.ts';
import { LocalCommitLog } from './local-commit-log.ts';
import { mayBeOrdered, OrderedClient } from './ordered-client.ts';
import { PendingCount } from './pending-count.ts';
import type { Retention } from './retention.ts';
import { DeliveryState } from './state/delivery-state.ts';
import { InfoMarks } from './state/info-marks.ts';
import { copyOfView, recoveredStart } from './state/recovered-state.ts';
import { SkipList } from './state/skip-list.ts';
import type { StartPosition } from './state/start-position.ts';

export interface ConsumerParts {
  readonly stream: StreamContext;
  readonly name: string;
  readonly createdNs: bigint;
  /** Complete and checked. */
  readonly config: ConsumerConfig;
  readonly store: ConsumerStore | undefined;
  readonly keeper?: ReaderKeeper | undefined;
  readonly retention: Retention;
  /** The consumers of the same stream. */
  readonly consumers: {
    /** The stream accepts messages. Nothing is delivered before that. */
    readonly started: boolean;
    readonly audiences: { readonly removals: number };
    /** Called when the consumer's filters have changed. */
    refile(consumer: Consumer): void;
    onUnused(consumer: Consumer): void;
  };
}

export class Consumer implements ConsumerContext {
  readonly host: JetStreamHost;
  readonly account: AccountContext;
  readonly stream: StreamContext;
  readonly name: string;
  readonly createdNs: bigint;
  config: ConsumerConfig;
  settings: ConsumerSettings;
  readonly store: ConsumerStore | undefined;
  readonly keeper: ReaderKeeper | undefined;
  /** Set if it may be a watch or an ordered consumer. */
  readonly ordered: OrderedClient | undefined;
  readonly committed: DeliveryState;
  state: DeliveryState;
  readonly skipList = new SkipList();
  firstValues: FirstValues | undefined = undefined;
  readonly marks = new InfoMarks();
  readonly count: PendingCount;
  readonly events: ConsumerEvents;
  readonly retention: Retention;
  replica: GroupMembership | undefined = undefined;
  /** Builds the `cluster` field of its info. */
  clusterInfo: (() => object | undefined) | undefined = undefined;
  closed = false;
  private readonly consumers: ConsumerParts['consumers'];
  private readonly localLog: LocalCommitLog;
  private ownLeader: ConsumerLeader | undefined = undefined;
  private halts = 0;

  constructor(parts: ConsumerParts) {
    this.host = parts.stream.host;
    this.account = parts.stream.account;
    this.stream = parts.stream;
    this.name = parts.name;
    this.createdNs = parts.createdNs;
    this.config = reportedConfig(parts.config);
    this.settings = settingsOf(parts.config);
    this.store = parts.store;
    this.keeper = parts.keeper;
    this.committed = new DeliveryState(parts.config.ack_policy);
    this.state = this.committed;
    this.retention = parts.retention;
    this.consumers = parts.consumers;
    this.count = new PendingCount(this, parts.consumers.audiences);
    this.events = new ConsumerEvents(this);
    const isWatch = parts.stream.config.retention === 'limits' && mayBeOrdered(this.config);
    this.ordered = isWatch ? new OrderedClient(this) : undefined;
    this.localLog = new LocalCommitLog(this);
    if (!this.isAssigned) this.lead();
  }

  get label(): string {
    return `'${this.account.name} > ${this.stream.name} > ${this.name}'`;
  }

  get nowMs(): number {
    return this.host.clock.nowMs();
  }

  get steadyMs(): number {
    return this.host.clock.monotonicMs();
  }

  get isAssigned(): boolean {
    return this.account.js.isClustered && this.config.direct !== true && this.keeper === undefined;
  }

  get isPaused(): boolean {
    const { pauseUntilMs } = this.settings;
    return pauseUntilMs > 0 && this.nowMs < pauseUntilMs;
  }

  // ---- its role ----

  get leader(): ConsumerLeader | undefined {
    return this.ownLeader;
  }

  get isLeader(): boolean {
    return this.ownLeader !== undefined;
  }

  /** Its leader serves clients. */
  get leads(): boolean {
    return this.ownLeader?.isServing === true;
  }

  /**
   * Makes this server the leader. Changes are committed through this log, or without one through the consumer's own store.
   */
  lead(log: CommitLog = this.localLog): ConsumerLeader {
    this.state = log.state;
    if (this.ownLeader !== undefined) this.ownLeader.setLog(log);
    else this.ownLeader = new ConsumerLeader(this, log);
    if (this.closed) this.ownLeader.end(false);
    return this.ownLeader;
  }

  /** Called when another server becomes the leader. */
  becomeFollower(): void {
    // The changes caused by ending the leader must not reach any log.
    this.lead().end(false);
    this.ownLeader = undefined;
  }

  /** Starts a consumer that has no Raft group in a cluster. It serves as soon as its stream has started. */
  beginAlone(): void {
    if (!this.isLeader) {
      this.lead();
      const { store, replica, config } = this.stream;
      // A replica of a stream may just be behind. Only an unreplicated stream can have lost its tail.
      const restart =
        replica === undefined && config.num_replicas <= 1 && this.state.deliveredConsumer > 0;
      if (!recoveredStart(this.state, store, { restart, removesAcked: true })) {
        this.store?.flush().catch((error) => this.complain(error));
      }
      this.retention.onSettled(this);
    }
    this.serveIfAlone();
  }

  /** The leader of a group begins to serve by itself. */
  serveIfAlone(): void {
    if (this.consumers.started && this.ownLeader?.log === this.localLog) this.ownLeader.serve();
  }

  /** Stops everything except the state and the group. With `deleted`, waiting clients are notified. */
  stop(deleted: boolean): void {
    if (this.closed) return;
    this.closed = true;
    this.firstValues?.end();
    this.ordered?.stop();
    this.ownLeader?.end(deleted);
    this.keeper?.onStopped(deleted);
  }

  subscribe(subject: string, handler: InternalHandler): Subscription {
    const { client } = this.account;
    return this.keeper?.subscribe(client, subject, handler) ?? client.subscribe(subject, handler);
  }

  onUnused(): void {
    this.consumers.onUnused(this);
  }

  get isHalted(): boolean {
    return this.halts > 0;
  }

  halt(): () => void {
    this.halts++;
    let isHalting = true;
    return () => {
      if (!isHalting) return;
      isHalting = false;
      this.halts--;
      this.ownLeader?.signal();
    };
  }

  // ---- what the stream tells ----

  /** Hot. These messages, which match and ascend, were stored. */
  onStored(sequences: readonly number[]): void {
    this.count.onStored(sequences);
    this.notifyStored();
  }

  /** A message that matches is gone; `quietly`: purged, not lost. `byLimits`: those of the whole stream. */
  onRemoved(sequence: number, quietly: boolean, byLimits = false): void {
    const isToCome = this.skipList.isToCome(sequence, this.state.nextSequence);
    if (isToCome) this.count.onRemoved(1);
    if (byLimits && (isToCome || this.state.pending.find(sequence) >= 0)) this.noteMissed(1);
    this.ownLeader?.onRemoved(sequence, quietly);
  }

  /** Hot. The same as `onRemoved` for each of the sequences, which ascend. Those that were never delivered are only counted. */
  onManyRemoved(sequences: readonly number[], quietly: boolean, byLimits: boolean): void {
    const { skipList, state } = this;
    const known = state.knownAmong(sequences);
    let toCome = skipList.countToCome(sequences, state.nextSequence);
    if (known.length > 0) toCome -= skipList.countToCome(known, state.nextSequence);
    if (toCome > 0) this.count.onRemoved(toCome);
    if (byLimits && toCome > 0) this.noteMissed(toCome);
    for (const sequence of known) this.onRemoved(sequence, quietly, byLimits);
  }

  private notifyStored(): void {
    if (this.ownLeader !== undefined) this.ownLeader.onStored();
    else this.replica?.group.onNeeded();
  }

  private noteMissed(count: number): void {
    if (this.isLeader) this.marks.onMissed(count, this.nowMs);
  }

  // ---- the control plane ----

  /** Sets the sequence at which a new consumer starts, and the sequences that it delivers first. */
  startAt(position: StartPosition): void {
    this.marks.requestedStart = this.config.opt_start_seq ?? 0n;
    this.state.start(position.sequence);
    this.skipList.startAt(position);
    noteCopierStart(this);
  }

  /** In a group, the state is written when the change is applied. */
  changed(): void {
    if (this.state === this.committed) this.store?.markDirty();
    this.keeper?.onChanged();
  }

  /** A view of the state that is to be written. */
  viewState(): ConsumerStateView {
    return this.localLog.viewState();
  }

  /** A copy of `viewState`. */
  encodeState(): ConsumerState {
    return copyOfView(this.viewState());
  }

  complain(error: unknown): void {
    this.host.logger.warn(
      `JetStream consumer ${this.label} failed after a change: ${errorText(error)}`,
    );
  }

  reset(sequence: bigint): Promise<bigint> {
    return resetConsumer(this, sequence, () => this.ownLeader?.log);
  }

  info(): ConsumerInfo {
    return consumerInfo(this, this.ownLeader?.clients(), this.clusterInfo?.());
  }

  /** Applies a configuration that is validated and durable. Counts the pending messages again if the filters have changed. */
  async applyConfig(config: ConsumerConfig): Promise<void> {
    const { config: oldConfig, settings: old } = this;
    this.config = reportedConfig(config);
    this.settings = settingsOf(config);
    this.ownLeader?.onConfig(oldConfig, old);
    if (old.filters.join(' ') === this.settings.filters.join(' ')) return;
    this.firstValues?.end();
    this.consumers.refile(this);
    await this.retention.onFilters(this, old.filters);
    await this.count.recount();
  }
}
