/**
 * A stream as a member of its Raft group. It puts replicated-store.ts in front of the stream's store, is the group's
 * state machine (stream-applier.ts), and lets the stream serve while this member leads.
 *
 * What it may do follows from its state (context/replica-state.ts), and `onState` enforces that. In every state it goes on
 * storing the log and voting.
 */

import type { Feature } from '../../../base/features.ts';
import { hasFeatureFlag } from '../../../options/feature-flags.ts';
import type { Timer } from '../../../platform/clock.ts';
import { sleep, Waits } from '../../../platform/waits.ts';
import type { AppendEntry } from '../../../raft/append-entry.ts';
import { entryTypes } from '../../../raft/entry-list.ts';
import type { PeerId } from '../../../raft/words.ts';
import { hasLimits } from '../../../store/changes/limits.ts';
import { FileStreamStore } from '../../../store/file/file-store.ts';
import { DeferredCommitter } from '../../../store/raft/deferred-committer.ts';
import type { RemovalReason } from '../../../store/stream-store.ts';
import { allowsStaleReads } from '../../config/feature-keys.ts';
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
import { publishErrors, storeFailed } from '../../stream/publish-errors.ts';
import { settledSoon } from '../../stream/settled-soon.ts';
import type { StreamPart } from '../../stream/stream-context.ts';
import { StreamChecks } from '../check/stream-checks.ts';
import type { FormerLog } from '../driver/former-log.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import type { StateMachine } from '../driver/state-machine.ts';
import { HandoverNotes, proposeNotes } from '../handover-notes.ts';
import { MemberFeatures } from '../member-features.ts';
import type { Replica, ReplicaParts } from '../replica.ts';
import { AcknowledgedWait } from './acknowledged-wait.ts';
import type { ConfigSource } from './applied-config.ts';
import { CensusTaker } from './census-taker.ts';
import { CopyPoll } from './copy-poll.ts';
import { drainStream } from './drain-stream.ts';
import { isBeyond, isChangedBy, lacksMessagesOf } from './lost-messages.ts';
import { MissingIds } from './missing-ids.ts';
import { OffloadPeers } from './offload-peers.ts';
import { OrderedConfig } from './ordered-config.ts';
import { encodePosition } from './position-entry.ts';
import { Proposals } from './proposals.ts';
import { ReadBarrier } from './read-barrier.ts';
import { ReplicaFault } from './replica-fault.ts';
import { ReplicatedStore } from './replicated-store.ts';
import { MessageServer } from './serve-messages.ts';
import { StoreRepair } from './store-repair.ts';
import { StreamApplier } from './stream-applier.ts';
import { decodeRemove, streamOps } from './stream-op.ts';
import { leaderlessSubject } from './sync-request.ts';
import { TailFetch } from './tail-fetch.ts';
import { UnreadableBlocks } from './unreadable-blocks.ts';
import type { UnwantedMessagesParts } from './unwanted-messages.ts';
import { UnwantedMessages } from './unwanted-messages.ts';

export interface StreamReplicaParts extends ReplicaParts {
  /** The subject on which the leader is asked for messages. It comes from the assignment. */
  readonly syncSubject: string;
  readonly source: ConfigSource;
  readonly hasAssignmentsOf: UnwantedMessagesParts['hasAssignmentsOf'];
  /** Whether the peer is known not to be a tnatsd. */
  readonly isForeign: (peer: PeerId) => boolean;
  readonly isOnline: (peer: PeerId) => boolean;
  readonly lastSequenceOfLeader: () => Promise<number | undefined>;
  readonly hasLongestCopy: () => Promise<boolean>;
}

/** How often a follower checks whether it may answer direct gets, as in nats-server. */
const joinReadsMs = 2000;
/** How long a read on a follower waits for entries that are already in its log. */
const readWaitMs = 100;
const diskRetryMs = 250;
/** The shortest time between transfers of leadership when no member can store messages. */
const transferEveryMs = 30_000;
/** The refusals that come from this server's limits or disk. */
const localRefusals = [publishErrors.insufficient.errCode, storeFailed('').errCode];

export class StreamReplica implements Replica, StateMachine {
  readonly stream: Stream;
  readonly parts: StreamReplicaParts;
  readonly store: ReplicatedStore;
  readonly committer: DeferredCommitter;
  readonly applier: StreamApplier;
  readonly fault = new ReplicaFault(this);
  readonly ids: MissingIds = new MissingIds(this);
  readonly others: OffloadPeers = new OffloadPeers(this);
  /** These four are set by `open`. */
  group!: RaftGroup;
  config!: OrderedConfig;
  checks!: StreamChecks;
  unreadable!: UnreadableBlocks;
  private readonly repair: StoreRepair;
  private readonly poll = new CopyPoll(this);
  private readonly notes = new HandoverNotes();
  private readonly part: StreamPart;
  private readonly features: MemberFeatures;
  private census: CensusTaker | undefined;
  private server: MessageServer | undefined;
  /** The barrier of the term in which this member leads. It is created by the first strong read. */
  private barrier: ReadBarrier | undefined;
  private acknowledged: AcknowledgedWait | undefined;
  /** Serves messages while the group has no leader. */
  private standIn: MessageServer | undefined;
  private fetching: TailFetch | undefined;
  private joinTimer: Timer | undefined;
  /** Set for an interest stream in a group with a nats-server. */
  private unwanted: UnwantedMessages | undefined;
  private readonly reads: { readonly index: number; readonly wakeup: Waits }[] = [];
  private transferredMs = Number.NEGATIVE_INFINITY;
  private isEnding = false;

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
      onRemoved: (sequence, _subject, _size, reason) => this.onRemoved(sequence, reason),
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
    const inMemory = stream.config.storage === 'memory';
    replica.group = await parts.groups.open({ ...parts.rules, inMemory }, replica);
    await replica.attach();
    return replica;
  }

  private async attach(): Promise<void> {
    const { stream, store, group, committer } = this;
    const { source, hasFeature } = this.parts;
    const isStoreAhead = (): boolean => this.applier.isStoreAhead;
    const onChanged = (): void => this.repair.checkStubs();
    this.config = new OrderedConfig({
      stream,
      store,
      group,
      source,
      hasFeature,
      isStoreAhead,
      onChanged,
    });
    this.checks = this.makeChecks();
    this.unreadable = new UnreadableBlocks(stream, group.retries);
    await this.stopServingAlone();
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
    this.census = new CensusTaker({
      committer,
      timers: stream.host.timers,
      path: stream.account.storeParts(stream.name).path,
      store: () => (this.fault.current === undefined ? store.local : undefined),
    });
    this.census.update();
    group.drain = () => this.drain();
    stream.ingest.onCommitted();
    stream.consumers.start();
    stream.offload?.start();
    group.start();
    this.joinReadsSoon();
  }

  /**
   * Responds to all messages that it accepted alone, and waits for the commit under way, before the store switches
   * to replication.
   */
  private async stopServingAlone(): Promise<void> {
    const { stream, store, committer } = this;
    while (store.local.isLagging) await store.local.settled().catch(() => {});
    if (stream.leads) {
      stream.ingest.inherited = await drainStream(stream, this.parts.handover);
      await committer.settled().catch(() => {});
    }
    while (store.local.stagedCount > 0 || store.local.isLagging)
      await store.local.settled().catch(() => {});
    stream.ingest.abandon();
  }

  private makeChecks(): StreamChecks {
    const { stream, store, group, parts } = this;
    const { clock, timers, logger } = stream.host;
    return new StreamChecks(
      { group, timers, logger, exchange: parts.checks, hasFeature: parts.hasFeature },
      {
        label: `stream ${stream.label}`,
        clock,
        store: () => store.local,
        isComparable: () => this.unwanted?.hasWork !== true && this.rights.testifies,
        onOutvoted: () => this.fault.raise('outvoted'),
        onLacking: () => this.fault.raise('lacking'),
      },
    );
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

  /** The lag of a follower, as its leader knows it. */
  lagOf(peer: string): number {
    return this.server?.lagOf(peer) || Number(this.ids.server.isServing(peer));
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

  // ---- the state machine ----

  /** Without a journal and an index, only a snapshot can say what limits have removed from the blocks. */
  onOpened(snapshot: Buffer | undefined): void {
    const { stream, parts } = this;
    const { local, config } = this.store;
    const isGuessed = local instanceof FileStreamStore && local.isRebuiltWithoutJournal;
    const isFirst = stream.leads || parts.rules.isNew;
    if (isGuessed && !isFirst && hasLimits(config) && isBeyond(local, snapshot))
      void stream.replicaFile.raise('unverified');
  }

  apply(entry: AppendEntry): Promise<void> | undefined {
    if (this.committer.hasBackPressure) return this.awaitDisk().then(() => this.apply(entry));
    const index = entry.previousIndex + 1;
    this.notes.apply(entry);
    const waiting = this.applier.apply(entry);
    return waiting === undefined
      ? this.onApplied(index)
      : waiting.then(() => this.onApplied(index));
  }

  lacksSpace(): boolean {
    return this.stream.account.js.isDiskExhausted && this.store.storage === 'file';
  }

  mayLag(): boolean {
    return !this.isEnding && this.reads.length === 0 && !this.stream.consumers.mayDeliverHere;
  }

  applyCheck(entry: Buffer, index: number): Promise<void> | undefined {
    return this.checks.member.apply(entry, index);
  }

  /** The committer repeats its writes by itself. Unlike `DiskRetries`, this wait does not cost the member its leadership. */
  private async awaitDisk(): Promise<void> {
    const { timers } = this.stream.host;
    while (this.committer.hasBackPressure) {
      if (this.isEnding) throw new Error('the stream was closed');
      await this.committer.whenDurable().catch(() => sleep(timers, diskRetryMs));
    }
  }

  /** A snapshot is put off during a long change, because the log would wait for it. */
  async encodeState(): Promise<Buffer | undefined> {
    return this.store.isLagging ? undefined : this.encodeSettledState();
  }

  async encodeSettledState(): Promise<Buffer | undefined> {
    const state = await this.applier.encodeState();
    return this.rights.isCopied ? state : undefined;
  }

  async encodeFirstState(): Promise<Buffer | undefined> {
    await this.stopServingAlone();
    this.applier.position = this.store.local.tailSequence;
    return this.applier.position > 0 ? this.applier.encodeState() : undefined;
  }

  whenDurable(): Promise<void> {
    return this.committer.whenDurable();
  }

  encodeAnnex(): Buffer | undefined {
    return this.config.encodeAnnex();
  }

  isChangedBy(state: Buffer): boolean {
    return isChangedBy(this.store.local, state);
  }

  async restoreSnapshot(state: Buffer, index: number, annex: Buffer): Promise<void> {
    const { applier, group, store } = this;
    this.notes.take();
    // Such a store may lack messages because later entries have removed them.
    const mayBeAhead =
      this.state === 'unverified' || applier.correction.isDue || index < group.formerIndex;
    const isComparable = !mayBeAhead && annex.length > 0 && !this.isMixed();
    if (isComparable && lacksMessagesOf(store.local, store.config, state))
      this.fault.raise('lacking');
    await applier.restoreSnapshot(state, index, annex);
  }

  onCurrent(): void {
    this.repair.checkStubs();
    void this.config.follow();
    this.checks.member.onCurrent();
  }

  onWake(): void {
    this.checks.wake();
  }

  onClosed(): void {
    this.config?.close();
    this.checks?.close();
    this.features.close();
    this.poll.close();
    this.ids.cancel();
    this.ids.server.close();
    this.others.close();
  }

  onStep(): void {
    this.barrier?.onStep();
    const { leads, core } = this.group;
    if (!leads && (core.leader === '' || !core.isLevel)) this.leaveReadsIfStale();
  }

  onLeader(leads: boolean): void {
    if (!leads) {
      this.becomeFollower();
      return;
    }
    if (this.poll.isOvertaken) {
      this.fault.raise('unverified');
      return;
    }
    const { group, applier, store } = this;
    const { term } = group.core;
    applier.position = store.local.tailSequence;
    this.stream.ingest.inherited = [...this.stream.ingest.inherited, ...this.notes.take()];
    const configured = this.config.lead();
    // The last leader may have confirmed the long change that is still under way here.
    const caughtUp = store.isLagging ? store.local.settled().catch(() => {}) : undefined;
    const ready = caughtUp?.then(() => configured) ?? configured;
    if (ready === undefined) this.lead();
    else void ready.then(() => group.leads && group.core.term === term && this.lead());
  }

  isMixed(): boolean {
    return this.parts.isMixed();
  }

  private lead(): void {
    const { stream, store, group, parts } = this;
    if (group.isHandingOver) return;
    const lastSequence = store.local.tailSequence;
    store.proposals = new Proposals(
      group,
      stream.name,
      {
        lastSequence,
        failed: this.applier.failed,
      },
      () => hasFeatureFlag(stream.host.options, 'js_raft_delete_range'),
    );
    store.releaseSchedules();
    this.checks.onLeader(true);
    this.server = new MessageServer(stream, group, parts.system, parts.syncSubject);
    stream.setLeads(true);
    this.features.watch(stream, this.checks.label);
    for (const subject of store.expiry.markersDue.subjects) stream.ingest.onMarkerDue(subject);
    stream.ingest.onCommitted();
    // Only a snapshot tells others of messages that are older than the group.
    if (group.snapshots.index === 0 && lastSequence > 0) void group.snapshots.take();
    if (!this.isEnding) parts.onLeader(true);
  }

  /** A replica with an error may never confirm its messages, so it waits only briefly. */
  private async drain(): Promise<void> {
    const { stream, group, parts } = this;
    if (this.error !== undefined) {
      void parts.handover.hold();
      stream.setLeads(false);
      return settledSoon(stream);
    }
    const notes = await drainStream(stream, parts.handover);
    // The only member is its own successor, perhaps without a log.
    if (group.core.members.size === 1) stream.ingest.inherited = notes;
    else proposeNotes(group, notes);
  }

  private becomeFollower(): void {
    const { stream, store } = this;
    store.proposals?.abandon();
    store.proposals = undefined;
    this.server?.close();
    this.server = undefined;
    stream.setLeads(false);
    stream.ingest.abandon();
    if (this.group.core.members.size > 1) stream.ingest.inherited = [];
    const { barrier } = this;
    this.barrier = undefined;
    barrier?.close();
    this.config.endChange();
    this.checks.onLeader(false);
    store.expiry.isProposed = false;
    if (!this.isEnding) this.parts.onLeader(false);
  }

  /** Called when limits or the disk refuse a message. If the reason is on this server, another server may be able to store it. */
  onRefused({ errCode }: ApiError): void {
    const { clock, scheduler } = this.stream.host;
    const nowMs = clock.monotonicMs();
    if (!localRefusals.includes(errCode) || nowMs - this.transferredMs < transferEveryMs) return;
    this.transferredMs = nowMs;
    // The publisher is told first.
    scheduler.yieldThen(() => scheduler.endOfTurn(() => void this.group.stepDown()));
  }

  onChange(): void {
    const { stream, group, parts } = this;
    if (group.core.leader === '' && group.core.lastIndex > 0 && !this.isEnding) {
      this.standIn ??= new MessageServer(
        stream,
        group,
        parts.system,
        leaderlessSubject(parts.syncSubject),
      );
    } else {
      this.standIn?.close();
      this.standIn = undefined;
    }
    this.watchUnwanted();
    this.ids.onChange();
    if (group.isCurrent) this.repair.checkStubs();
    if (!this.isEnding) this.parts.onChange();
  }

  private watchUnwanted(): void {
    const { stream, store, committer, group, parts } = this;
    const hasOnlyTnatsd = (): boolean =>
      group.core.members.peers.every((peer) => parts.hasFeature(peer, 'ordered_config'));
    const onNeedless = (): void => {
      this.unwanted?.close();
      this.unwanted = undefined;
    };
    const applies = stream.config.retention === 'interest' && !this.isEnding;
    if (!applies) onNeedless();
    if (!applies || hasOnlyTnatsd()) return;
    this.unwanted ??= new UnwantedMessages({
      stream,
      store,
      committer,
      group,
      hasAssignmentsOf: parts.hasAssignmentsOf,
      isForeign: () => parts.isForeign(group.core.leader),
      isMixed: parts.isMixed,
      hasOnlyTnatsd,
      onNeedless,
    });
  }

  proposePosition(name: string, position: Position): void {
    this.group.proposeUnawaited(encodePosition(name, position), entryTypes.position);
  }

  /** Followers ask for removals only. An op that nobody understands would stop all members. */
  onForwarded(op: Buffer): void {
    try {
      if (op[0] === streamOps.remove) this.store.stageRemove(decodeRemove(op).sequence, 'ack');
    } catch {
      this.stream.account.js.warnOfLimits(
        `JetStream stream ${this.stream.label} received a forwarded delete request that cannot be read`,
      );
    }
  }

  private onRemoved(sequence: number, reason: RemovalReason): void {
    const { proposals, config } = this.store;
    if ((reason !== 'age' && reason !== 'ttl') || config.subjectDeleteMarkerTtlNs <= 0n) return;
    proposals?.remove({ sequence, erase: false, isAsked: false });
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

  async acceptCopy(): Promise<void> {
    if (this.repair.isMending) throw new Error('this replica is being repaired from another one');
    await this.stream.dropDamage(this.store.local);
    if (this.repair.isMending || this.isEnding || this.fault.current === undefined) return;
    this.fault.lower(undefined);
    this.stream.onCommitted();
  }

  /** Call it when a fault or a fetch begins or ends. The other states only put off direct gets, which `joinReadsSoon` looks after. */
  onState(): void {
    const { stream } = this;
    const { reads, leads } = this.rights;
    // The messages that were disputed are about to be replaced.
    if (this.state === 'outvoted') this.checks.member.dispute = undefined;
    this.store.holdReads(reads === 'none');
    void this.group.abstain('lacksMessages', !leads);
    this.census?.update();
    stream.consumers.onStoreChanged();
    stream.offload?.wake();
    if (leads) {
      this.joinReadsSoon();
      this.checks.member.want();
    } else stream.directGet.stop();
    this.poll.onState();
    this.repair.begin();
  }

  // ---- reads ----

  passBarrier(read: (isCurrent: boolean) => void): void {
    const { stream, group } = this;
    const isCatchingUp = !stream.leads && this.store.isLagging;
    if (group.leads && !isCatchingUp)
      (this.barrier ??= new ReadBarrier(stream.host, group)).pass(read);
    else read(false);
  }

  whenAcknowledgedAreHere(done: (isCurrent: boolean) => void): void {
    const { stream } = this;
    const { lastSequenceOfLeader } = this.parts;
    this.acknowledged ??= new AcknowledgedWait({ stream, replica: this, lastSequenceOfLeader });
    this.acknowledged.pass(done);
  }

  get isTooStale(): boolean {
    return this.group.isStale && !allowsStaleReads(this.stream.config);
  }

  /** It would refuse every get, so it lets the other replicas have them. */
  leaveReadsIfStale(): void {
    const { directGet } = this.stream;
    if (this.group.leads || !directGet.isStarted || !this.isTooStale) return;
    directGet.stop();
    this.joinReadsSoon();
  }

  onPositions(): void {
    if (!this.stream.mirror?.withholdsGets) return;
    this.stream.directGet.stop();
    this.joinReadsSoon();
  }

  /** Call it again and again while this server cannot store messages. */
  leaveReadsToOthers(): void {
    if (this.group.core.role === 'leader' || !this.group.hearsLeader) return;
    this.stream.directGet.stop();
    this.joinReadsSoon();
  }

  private joinReadsSoon(): void {
    const { stream, group } = this;
    if (this.isEnding) return;
    this.joinTimer?.clear();
    this.joinTimer = stream.host.timers.after(joinReadsMs, () => {
      const isNear = group.applied >= group.core.commitIndex * 0.9;
      const mayServe = this.rights.reads === 'all' && !stream.mirror?.withholdsGets;
      if (group.isCurrent && isNear && mayServe && (group.leads || !this.isTooStale))
        stream.directGet.start();
      else this.joinReadsSoon();
    });
  }

  /**
   * Whether a follower's log has entries that its store has not applied. A client may already have the leader's
   * response for them.
   */
  get isBehindLog(): boolean {
    const { leads, applied, core } = this.group;
    return !leads && applied < core.lastIndex;
  }

  /** Resolves when the store has what the log has now, or after a short time. */
  async caughtUp(): Promise<void> {
    const { reads, group, stream } = this;
    const read = { index: group.core.lastIndex, wakeup: new Waits(stream.host.timers) };
    reads.push(read);
    if (!(await read.wakeup.untilWoken(readWaitMs))) reads.splice(0, reads.indexOf(read) + 1);
  }

  private onApplied(index: number): undefined {
    const { reads } = this;
    while (reads.length > 0 && reads[0]!.index <= index) reads.shift()!.wakeup.wake();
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
    this.joinTimer?.clear();
    this.standIn?.close();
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
    this.store.holdReads(false);
  }
}
