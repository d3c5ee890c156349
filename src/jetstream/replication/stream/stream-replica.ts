/**
 * A stream as a member of its Raft group. It puts the parts of a replica together, and opens and closes them: replicated-store.ts
 * stands in front of the stream's store, stream-machine.ts follows the group, stream-leadership.ts lets the stream serve, and
 * replica-reads.ts decides about reads.
 *
 * What it may do follows from its state (context/replica-state.ts), and `onState` enforces that. In every state it goes on
 * storing the log and voting.
 */

import type { Feature } from '../../../base/features.ts';
import { entryTypes } from '../../../raft/entry-list.ts';
import type { PeerId } from '../../../raft/words.ts';
import { DeferredCommitter } from '../../../store/raft/deferred-committer.ts';
import {
  differsError,
  type ReplicaRights,
  type ReplicaState,
  replicaRights,
  stateOf,
} from '../../context/replica-state.ts';
import type { ApiError } from '../../errors/api-error.ts';
import type { Stream } from '../../local/stream.ts';
import type { Position } from '../../sourcing/source-positions.ts';
import type { LogPoint, StreamPart } from '../../stream/stream-context.ts';
import { StreamChecks } from '../check/stream-checks.ts';
import type { FormerLog } from '../driver/former-log.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import { MemberFeatures } from '../member-features.ts';
import type { Replica, ReplicaParts } from '../replica.ts';
import type { ConfigSource } from './applied-config.ts';
import { CensusTaker } from './census-taker.ts';
import { CopyPoll } from './copy-poll.ts';
import { MissingIds } from './missing-ids.ts';
import { OffloadPeers } from './offload-peers.ts';
import { OrderedConfig } from './ordered-config.ts';
import { encodePosition } from './position-entry.ts';
import { ReplicaFault } from './replica-fault.ts';
import { ReplicaReads } from './replica-reads.ts';
import { ReplicatedStore } from './replicated-store.ts';
import { StoreRepair } from './store-repair.ts';
import { StreamApplier } from './stream-applier.ts';
import { StreamLeadership } from './stream-leadership.ts';
import { StreamMachine } from './stream-machine.ts';
import { TailFetch } from './tail-fetch.ts';
import { UnreadableBlocks } from './unreadable-blocks.ts';
import { hasOnlyTnatsd, UnwantedMessages } from './unwanted-messages.ts';

export interface StreamReplicaParts extends ReplicaParts {
  /** The subject on which the leader is asked for messages. It comes from the assignment. */
  readonly syncSubject: string;
  readonly source: ConfigSource;
  readonly hasAssignmentsOf: (ms: number) => boolean;
  /** Whether the peer is known not to be a tnatsd. */
  readonly isForeign: (peer: PeerId) => boolean;
  readonly isOnline: (peer: PeerId) => boolean;
  readonly lastSequenceOfLeader: () => Promise<number | undefined>;
  readonly hasLongestCopy: () => Promise<boolean>;
}

export class StreamReplica implements Replica {
  readonly stream: Stream;
  readonly parts: StreamReplicaParts;
  readonly store: ReplicatedStore;
  readonly committer: DeferredCommitter;
  readonly applier: StreamApplier;
  readonly fault = new ReplicaFault(this);
  readonly repair: StoreRepair;
  readonly poll = new CopyPoll(this);
  readonly ids: MissingIds = new MissingIds(this);
  readonly others: OffloadPeers = new OffloadPeers(this);
  readonly leadership: StreamLeadership = new StreamLeadership(this);
  readonly reads: ReplicaReads = new ReplicaReads(this);
  readonly features: MemberFeatures;
  /** These four are set by `open`. */
  group!: RaftGroup;
  config!: OrderedConfig;
  checks!: StreamChecks;
  unreadable!: UnreadableBlocks;
  isEnding = false;
  private readonly part: StreamPart;
  private census: CensusTaker | undefined;
  private fetching: TailFetch | undefined;
  /** Set for an interest stream in a group with a nats-server. */
  private unwanted: UnwantedMessages | undefined;

  private constructor(stream: Stream, committer: DeferredCommitter, parts: StreamReplicaParts) {
    this.stream = stream;
    this.parts = parts;
    this.committer = committer;
    this.store = new ReplicatedStore(stream);
    this.applier = new StreamApplier(this);
    this.repair = new StoreRepair(this);
    this.features = new MemberFeatures(() => this.group.core, parts);
    this.part = {
      onConfig: () => this.onConfig(),
      onCommitted: () => this.others.onCommitted(),
      onRemoved: (sequence, _subject, _size, reason) => this.leadership.onRemoved(sequence, reason),
      onMarkerDue: (subject) => this.store.expiry.markersDue.add(subject),
      onSuspect: () => this.fault.raise('damaged'),
      stop: (deleted) => this.stop(deleted),
    };
  }

  /**
   * The stream is opened and prepared, and may have served alone so far; nobody stops it meanwhile. Rejects with the
   * error of the disk; then it serves nobody.
   */
  static async open(stream: Stream, parts: StreamReplicaParts): Promise<StreamReplica> {
    const { committer } = stream;
    if (!(committer instanceof DeferredCommitter))
      throw new Error('the server is not in a cluster');
    const replica = new StreamReplica(stream, committer, parts);
    const rules = { ...parts.rules, inMemory: stream.config.storage === 'memory' };
    replica.group = await parts.groups.open(rules, new StreamMachine(replica));
    await replica.attach();
    return replica;
  }

  private async attach(): Promise<void> {
    const { stream, store, group, committer } = this;
    const { source, hasFeature } = this.parts;
    const isStoreAhead = (): boolean => this.applier.isStoreAhead;
    const onChanged = (): void => this.repair.checkStubs();
    const configParts = { stream, store, group, source, hasFeature, isStoreAhead, onChanged };
    this.config = new OrderedConfig(configParts);
    this.checks = new StreamChecks(this);
    this.unreadable = new UnreadableBlocks(stream, group.retries);
    await this.leadership.stopServingAlone();
    committer.defer();
    stream.store = store;
    stream.replica = this;
    stream.add(this.part);
    this.fault.open();
    stream.account.streams.set(stream.name, stream);
    await this.config.open();
    await Promise.all([
      this.applier.correction.open(() => this.fault.raise('unverified')),
      this.unreadable.open(() => this.fault.raise('lacking')),
    ]);
    this.repair.searchDamage();
    this.poll.open();
    this.ids.server.open();
    this.others.follow();
    this.census = new CensusTaker(this);
    this.census.update();
    group.drain = () => this.leadership.drain();
    stream.ingest.onCommitted();
    stream.consumers.start();
    stream.offload?.start();
    group.start();
    this.reads.joinSoon();
  }

  get state(): ReplicaState {
    return stateOf({
      fault: this.fault.current,
      isFetching: this.fetching !== undefined,
      isCorrectionDue: this.applier.correction.isDue,
      isStoreAhead: this.applier.isStoreAhead,
      isWithheld: this.stream.isWithheld,
    });
  }

  get rights(): ReplicaRights {
    return replicaRights[this.state];
  }

  /** Whether the store is what the log has made of it so far, so that it can be compared with the others. */
  get isComparable(): boolean {
    return this.unwanted?.hasWork !== true && this.rights.testifies;
  }

  get differs(): boolean {
    return this.rights.error === differsError || this.checks.member.dispute !== undefined;
  }

  get error(): string | undefined {
    if (this.group.faults.error !== undefined)
      return `stream write error: ${this.group.faults.error}`;
    if (this.group.retries.error !== undefined)
      return `stream disk error: ${this.group.retries.error}`;
    if (this.repair.error !== undefined) return `stream disk error: ${this.repair.error}`;
    if (this.ids.isFetching && !this.differs) return replicaRights.fetching.error;
    return this.differs ? differsError : this.rights.error;
  }

  get lag(): number {
    return this.rights.leads ? 0 : this.fetching?.lag || 1;
  }

  lagOf(peer: string): number {
    return this.leadership.server?.lagOf(peer) || Number(this.ids.server.isServing(peer));
  }

  hasMemberWithout(feature: Feature, evenSilent: boolean): boolean {
    return this.features.isLacking(feature, evenSilent);
  }

  private onConfig(): void {
    this.watchUnwanted();
    this.applier.onConfig();
    if (!this.isEnding) this.others.follow();
    if (this.stream.leads) this.features.watch(this.stream, this.checks.label);
  }

  watchUnwanted(): void {
    const close = (): void => {
      this.unwanted?.close();
      this.unwanted = undefined;
    };
    if (this.stream.config.retention !== 'interest' || this.isEnding) close();
    else if (!hasOnlyTnatsd(this)) this.unwanted ??= new UnwantedMessages(this, close);
  }

  applyCheck(entry: Buffer, index: number): Promise<void> | undefined {
    return this.checks.member.apply(entry, index);
  }

  async encodeSettledState(): Promise<Buffer | undefined> {
    const state = await this.applier.encodeState();
    return this.rights.isCopied ? state : undefined;
  }

  isMixed(): boolean {
    return this.parts.isMixed();
  }

  onRefused(error: ApiError): void {
    this.leadership.onRefused(error);
  }

  proposePosition(name: string, position: Position): void {
    this.group.proposeUnawaited(encodePosition(name, position), entryTypes.position);
  }

  // ---- changes of the state ----

  async fetch(through: number, index: number): Promise<void> {
    if (this.isEnding) throw new Error('the stream was closed');
    this.fetching = new TailFetch(this, through, index);
    this.onState();
    await this.fetching.run();
    this.fetching = undefined;
    this.onState();
  }

  acceptCopy(): Promise<void> {
    return this.repair.acceptCopy();
  }

  /** Call it when a fault or a fetch begins or ends. The other states only put off direct gets, which replica-reads.ts looks after. */
  onState(): void {
    const { stream } = this;
    const { reads, leads } = this.rights;
    // The messages that were disputed are about to be replaced.
    if (this.state === 'outvoted') this.checks.member.dispute = undefined;
    this.store.deferReads(reads === 'none');
    void this.group.abstain('lacksMessages', !leads);
    this.census?.update();
    stream.consumers.onStoreChanged();
    stream.offload?.wake();
    if (leads) {
      this.reads.joinSoon();
      this.checks.member.want();
    } else stream.directGet.stop();
    this.poll.onState();
    this.repair.begin();
  }

  // ---- reads ----

  passBarrier(read: (isCurrent: boolean) => void): void {
    this.reads.passBarrier(read);
  }

  whenAcknowledgedAreHere(done: (isCurrent: boolean) => void): void {
    this.reads.whenAcknowledgedAreHere(done);
  }

  get isTooStale(): boolean {
    return this.reads.isTooStale;
  }

  leaveReadsIfStale(): void {
    this.reads.leaveIfStale();
  }

  get isBehindLog(): boolean {
    const { leads, applied, core } = this.group;
    return !leads && applied < core.lastIndex;
  }

  reach(point: LogPoint, withinMs: number): Promise<boolean> {
    return this.reads.reach(point, withinMs);
  }

  onErased(index: number): void {
    this.group.onErased(index);
  }

  onPositions(): void {
    if (this.stream.mirror?.withholdsGets) this.reads.leave();
  }

  // ---- the end ----

  private async stop(deleted: boolean): Promise<void> {
    if (deleted) this.committer.discard();
    await this.end(deleted);
    if (deleted) await this.group.destroy();
  }

  async leave(): Promise<FormerLog> {
    const { stream, store, group } = this;
    await this.end(false);
    await this.applier.completed();
    stream.sources.positions.writeFile();
    await this.committer.pass();
    stream.remove(this.part);
    stream.replica = undefined;
    stream.store = store.local;
    stream.directGet.stop();
    return group.formerLog;
  }

  private async end(deleted: boolean): Promise<void> {
    const { group, repair, committer } = this;
    this.isEnding = true;
    this.reads.close();
    this.leadership.updateStandIn();
    this.watchUnwanted();
    repair.stop();
    if (!this.rights.leads || this.ids.isFetching || committer.hasBackPressure)
      void group.queue.stop();
    this.fetching?.cancel();
    this.ids.cancel();
    await (deleted || group.isClosed ? group.end() : group.close());
    this.census?.close();
    this.store.expiry.markersDue.clear();
    this.store.local.listener = this.stream;
    this.store.deferReads(false);
  }
}
