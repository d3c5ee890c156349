/**
 * A consumer as a member of its Raft group. All members apply the log (consumer-machine.ts). The one that is elected gives
 * the consumer a leader, which works on a copy of that state: it proposes its changes (proposing-state.ts), and holds back
 * what depends on them (raft-commit-log.ts). When the term ends, leader and copy are thrown away.
 *
 * A consumer that serves alone goes on while it gets a group, and so does the only member of a group that is
 * dissolved: clients notice nothing of either.
 */

import type { Feature } from '../../../base/features.ts';
import { backoffsWithin } from '../../../platform/backoff.ts';
import type { AppendEntry } from '../../../raft/append-entry.ts';
import { type Entry, entryTypes } from '../../../raft/entry-list.ts';
import { keepDamaged } from '../../../store/file/quarantine.ts';
import { decodeConsumerState } from '../../../store/format/consumer-state.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { abstainWhileLacking } from '../../consumer/consumer-cluster.ts';
import type { DeliveryState } from '../../consumer/state/delivery-state.ts';
import {
  encodedState,
  recoveredStart,
  restoreState,
} from '../../consumer/state/recovered-state.ts';
import type { Condition } from '../../context/condition.ts';
import { LeadershipLost } from '../../errors/leadership-lost.ts';
import { ConsumerChecks } from '../check/consumer-checks.ts';
import type { FormerLog } from '../driver/former-log.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import type { StateMachine } from '../driver/state-machine.ts';
import { MemberFeatures } from '../member-features.ts';
import type { Assigned, Replica, ReplicaParts } from '../replica.ts';
import { recordLog } from './consumer-log.ts';
import { ConsumerMachine } from './consumer-machine.ts';
import { encodePosition } from './consumer-ops.ts';
import { LoggedSettings } from './logged-settings.ts';
import { RaftCommitLog } from './raft-commit-log.ts';
import { rebuildSkipList, resumeSkipList } from './resume-skip-list.ts';
import { Succession } from './succession.ts';

export interface ConsumerReplicaParts extends ReplicaParts {
  /** Notified when `assigned` may have changed, and when the consumer has followed it. */
  readonly assignments: Pick<Condition, 'until'>;
  /** Undefined while the meta group replays past states, or if it no longer has this consumer. */
  readonly assigned: () => Assigned<ConsumerConfig> | undefined;
}

/** The log has every change: o.dat counts only without it (consumer-log.ts). */
const writeWithinMs = { ofShortLog: 600_000, least: 2000, perGroup: 20, most: 20_000 } as const;
const drainMsMax = 500;
/** A successor could not commit any sooner, because it needs the same disks. */
const handoverMsMax = 2000;
/** How long a new consumer waits for a leader of its stream that does not say which consumers it knows. */
const knownMsMax = 1000;
/** How long a new leader waits for the meta group to tell it of settings that its predecessor had. */
const outdatedMsMax = 2000;

export class ConsumerReplica implements Replica, StateMachine {
  /** These two are set by `open`. */
  group!: RaftGroup;
  private checks!: ConsumerChecks;
  private readonly consumer: Consumer;
  private readonly parts: ConsumerReplicaParts;
  private readonly settings: LoggedSettings;
  private readonly machine: ConsumerMachine;
  private readonly features: MemberFeatures;
  private readonly succession: Succession;
  /** The log of the term in which this member leads. */
  private log: RaftCommitLog | undefined;
  /** From the beginning of a handover, it delivers nothing until its term has ended. */
  private resumeDeliveries: (() => void) | undefined;
  /** The cluster layer was told that it leads. */
  private isAnnounced = false;

  private constructor(consumer: Consumer, parts: ConsumerReplicaParts) {
    this.consumer = consumer;
    this.parts = parts;
    this.settings = new LoggedSettings(consumer, parts.assigned);
    this.machine = new ConsumerMachine(consumer, this.settings);
    this.features = new MemberFeatures(() => this.group.core, parts);
    this.succession = new Succession(consumer, this.machine.pullers, () =>
      this.features.isLacking('handover', false),
    );
  }

  /** Rejects with the error of the disk, or when the consumer has ended meanwhile. */
  static async open(consumer: Consumer, parts: ConsumerReplicaParts): Promise<ConsumerReplica> {
    const replica = new ConsumerReplica(consumer, parts);
    const group = await parts.groups.open(parts.rules, replica);
    replica.group = group;
    if (consumer.closed) {
      await group.close();
      throw new Error('consumer closed');
    }
    replica.checks = replica.makeChecks();
    group.drain = () => replica.handOver();
    consumer.replica = replica;
    if (!replica.isOnlyMember || group.core.lastIndex > 0) replica.becomeFollower();
    group.start();
    abstainWhileLacking(consumer);
    return replica;
  }

  private makeChecks(): ConsumerChecks {
    const { consumer, group, machine, parts } = this;
    const { account, stream, name } = consumer;
    const { timers, logger } = account.host;
    return new ConsumerChecks(
      { group, timers, logger, exchange: parts.checks, hasFeature: parts.hasFeature },
      {
        label: `consumer '${account.name} > ${stream.name} > ${name}'`,
        state: () => (machine.isAgreed ? consumer.committed : undefined),
        whenIdle: (use) => void this.drain(() => use(machine.encodeState())),
        replaceState(state) {
          const place = account.storeParts(stream.name);
          void keepDamaged(place, `${name}.differed.dat`, machine.encodeState());
          machine.restoreSnapshot(decodeConsumerState(state));
        },
      },
    );
  }

  get differs(): boolean {
    return this.checks.isOutvoted || this.checks.member.dispute !== undefined;
  }

  get error(): string | undefined {
    return (
      this.group.faults.error ??
      (this.differs ? 'consumer differs from its other replicas' : undefined)
    );
  }

  hasMemberWithout(feature: Feature, evenSilent: boolean): boolean {
    return this.features.isLacking(feature, evenSilent);
  }

  /** Only waits on the leader; see RaftCommitLog. */
  async whenFiltersCommitted(): Promise<void> {
    await this.log?.whenFiltersCommitted();
  }

  private get isOnlyMember(): boolean {
    const { peers } = this.group.core.members;
    return peers.length === 1 && peers[0] === this.parts.groups.self;
  }

  // ---- StateMachine ----

  apply(entry: AppendEntry): void {
    this.succession.notes.apply(entry);
    const count = this.machine.apply(entry, (other) =>
      this.applyOther(other, entry.previousIndex + 1),
    );
    if (count > 0) this.consumer.store?.markDirty(this.writeDelayMs);
    this.log?.onApplied(count);
    // Its settings or its members may have changed.
    if (this.log !== undefined && !entry.entries.areNormal)
      this.features.watch(this.consumer, this.checks.label);
  }

  private get writeDelayMs(): number {
    // A start applies a short log again, so only those who read the folder without the log need the file.
    if (!this.group.snapshots.isWorthTaking) return writeWithinMs.ofShortLog;
    const { least, perGroup, most } = writeWithinMs;
    return Math.min(most, Math.max(least, perGroup * this.parts.groups.all.size));
  }

  private applyOther({ type, data }: Entry, index: number): void {
    if (type === entryTypes.check) void this.checks.member.apply(data, index);
    else if (type === entryTypes.repair) this.checks.applyRepair(data);
  }

  onCurrent(): void {
    if (!this.group.core.isAsleep) this.checks.member.onCurrent();
  }

  get keepsShortLog(): boolean {
    return true;
  }

  /** The stream's leader removes messages by what its own member of this group has applied. */
  mayNoticeLate(): boolean {
    return !this.consumer.retention.active || this.consumer.stream.leads;
  }

  onSent(index: number): void {
    this.log?.onSent(index);
  }

  onStep(): void {
    this.log?.onStep();
  }

  isIdle(): boolean {
    const { committed, count, isLeader } = this.consumer;
    const isDelivered = isLeader ? count.value === 0 : count.seemsDelivered;
    return (
      committed.pending.count === 0 && (isDelivered || this.machine.pullers.waiting.size === 0)
    );
  }

  digest(): string | undefined {
    return this.checks.digest();
  }

  onOtherDigest(): void {
    this.checks.member.want();
  }

  onSleep(): void {
    this.checks.onSleep();
  }

  onTurn(): void {
    this.consumer.leader?.signal();
  }

  onWake(): void {
    this.checks.wake();
  }

  onClosed(): void {
    this.checks?.close();
    this.features.close();
  }

  encodeState(): Buffer | undefined {
    return this.machine.isAgreed ? this.machine.encodeState() : undefined;
  }

  encodeFirstState(): Buffer | undefined {
    this.becomeFollower();
    return this.consumer.committed.deliveredConsumer > 0 ? this.machine.encodeState() : undefined;
  }

  encodeAnnex(): Buffer | undefined {
    return this.settings.encodeAnnex(this.machine.pullers.encode());
  }

  restoreSnapshot(state: Buffer, _index: number, annex: Buffer): void {
    this.succession.notes.take();
    this.machine.restore(state, annex);
  }

  onChange(): void {
    const { leader } = this.group.core;
    if (leader !== '' && leader !== this.parts.groups.self) this.becomeFollower();
    this.parts.onChange();
  }

  onLeader(leads: boolean): void {
    this.checks.onLeader(leads);
    if (!leads) {
      if (this.log !== undefined) this.becomeFollower();
    } else if (!this.consumer.closed) {
      this.lead().catch((error: unknown) => {
        if (error instanceof LeadershipLost || this.group.isClosed) return;
        this.consumer.complain(error);
        void this.group.stepDown();
      });
    }
  }

  // ---- leading ----

  private async lead(): Promise<void> {
    const { consumer, machine } = this;
    if (this.settings.isOutdated) await this.awaitSettings();
    const isFirst = !machine.isAgreed;
    const { through } = consumer.skipList;
    if (this.group.isHandingOver) return;
    this.succession.onElected();
    const log = this.takeOver();
    const { listThrough } = this.succession;
    if (listThrough !== undefined) await rebuildSkipList(consumer, listThrough);
    else if (!isFirst && through > 0)
      await resumeSkipList(
        consumer,
        consumer.skipList.mayEndEarly ? Number.POSITIVE_INFINITY : through,
      );
    await this.succession.count();
    if (isFirst) await this.makeKnown(log);
    if (this.log !== log || this.group.isHandingOver) return;
    if (!consumer.leads) {
      consumer.leader?.serve();
      this.succession.resume(log);
    }
    this.isAnnounced = true;
    this.parts.onLeader(true);
  }

  /** Its last deliveries reach the servers of their clients before the successor can send any. */
  private async handOver(): Promise<void> {
    const { consumer, log, group, succession } = this;
    const { leader } = consumer;
    const { handover } = this.parts;
    if (log === undefined || leader === undefined) return;
    const isIdle = (): boolean => log.isIdle || this.log !== log;
    const settle = (withinMs: number): Promise<boolean> => {
      if (this.log === log) log.onIdle();
      group.hurry();
      return group.changes.until(isIdle, withinMs);
    };
    this.resumeDeliveries = consumer.halt();
    succession.onLeaving();
    const isHeld = !consumer.closed && (await handover.hold());
    const stepMs = isHeld ? handoverMsMax : drainMsMax;
    if (await settle(stepMs)) {
      leader.pull?.withdraw();
      await handover.flush();
      // The successor would send them again, and a target that has removed the first copy would store a second one.
      await leader.features.deadLetters?.whenSent(stepMs);
      await settle(stepMs);
    }
    if (this.log === log) succession.bequeath(log, group, isHeld);
  }

  /** Rejects with LeadershipLost. If the settings do not arrive in time, it transfers leadership. */
  private async awaitSettings(): Promise<void> {
    const { consumer, group, settings } = this;
    const { term } = group.core;
    await this.parts.assignments.until(() => !settings.isOutdated, outdatedMsMax);
    const leads = group.leads && group.core.term === term && !consumer.closed;
    if (leads && !settings.isOutdated) return;
    if (leads) void group.stepDown();
    throw new LeadershipLost();
  }

  private takeOver(): RaftCommitLog {
    const { consumer, machine } = this;
    const { committed } = consumer;
    const log = new RaftCommitLog(consumer, this.group, this.settings, machine.pullers);
    this.log = log;
    log.onSettings();
    if (machine.isAgreed) consumer.skipList.clear();
    else if (committed.deliveredConsumer > 0)
      log.propose(machine.encodeState(), entryTypes.snapshot);
    else log.propose(encodePosition('skip', committed.deliveredStream + 1));
    moveDue(committed, log.state);
    const { pull } = consumer.lead(log);
    for (let request = pull?.waiting.head; request; request = request.next) {
      log.onRequest(request);
      log.onWaiting(request.reply, 1);
    }
    recoveredStart(log.state, consumer.stream.store, { restart: false, removesAcked: true });
    return log;
  }

  /**
   * The client that created a consumer relies on its start position, and on its interest in the next published message. A
   * stream leader without `known_consumers` shows that it has the consumer only by responding in the consumer's group.
   */
  private async makeKnown(log: RaftCommitLog): Promise<void> {
    await log.settled();
    const { stream } = this.consumer;
    if (stream.config.retention !== 'interest') return;
    const { group } = this;
    const isKnown = (): boolean => {
      const peer = stream.replica?.group.core.leader ?? '';
      if (stream.leads || this.log !== log || !group.core.members.peers.includes(peer)) return true;
      const isSaidInLog = this.parts.hasFeature(peer, 'known_consumers');
      return isSaidInLog || group.core.progressOf(peer) !== undefined;
    };
    // That server may have joined the group only after the last heartbeat.
    for (const waitMs of backoffsWithin(2, knownMsMax)) {
      if (isKnown()) return;
      group.heartbeat();
      await group.changes.until(isKnown, waitMs);
    }
  }

  /**
   * Sends the messages that count as delivered before another server takes over. Calls `onIdle` if all its proposals are
   * applied.
   */
  private async drain(onIdle?: () => void): Promise<void> {
    const { consumer, log } = this;
    if (log === undefined) return;
    const release = consumer.halt();
    log.onIdle();
    this.group.hurry();
    await this.group.changes.until(() => log.isIdle || this.log !== log, drainMsMax);
    if (log.isIdle && this.log === log) onIdle?.();
    release();
  }

  /** Stops serving clients. The next leader notifies the pull requests that the group knows of. */
  private becomeFollower(): void {
    const { consumer } = this;
    const { leader } = consumer;
    if (leader === undefined) return;
    const sizes = this.log?.pulls.sizes;
    const waiting = this.endTerm() ?? [...(leader.pull?.waiting.replies() ?? [])];
    consumer.becomeFollower();
    this.succession.onDeposed(waiting, sizes);
    if (!this.isAnnounced) return;
    this.isAnnounced = false;
    this.parts.onLeader(false);
  }

  private endTerm(): Set<string> | undefined {
    const { log } = this;
    this.log = undefined;
    this.resumeDeliveries?.();
    return log?.end();
  }

  // ---- the end ----

  /** The leader that is the only member goes on serving. */
  async leave(): Promise<FormerLog> {
    const { consumer, group } = this;
    await this.drain();
    const { log } = this;
    if (log !== undefined && this.isOnlyMember) this.goOnAlone();
    else this.machine.pullers.restore(undefined);
    // Changes that it makes alone must not reach the disk while the log still counts, because a start would undo them.
    const isAlone = consumer.isLeader && this.isOnlyMember;
    const flushed = isAlone ? recordLog(consumer, undefined) : consumer.store?.flush();
    await Promise.all([group.queue.stop(), group.abstain('leaving'), flushed]);
    if (consumer.isLeader) log?.deferred.release(Number.POSITIVE_INFINITY);
    await group.end();
    consumer.replica = undefined;
    if (!consumer.isLeader && !consumer.closed) {
      consumer.skipList.clear();
      await consumer.count.recount();
    }
    return group.formerLog;
  }

  private goOnAlone(): void {
    const { committed, state } = this.consumer;
    restoreState(committed, encodedState(state));
    moveDue(state, committed);
    this.consumer.lead();
    this.endTerm();
  }
}

/** A written state does not include the messages that are queued for redelivery. */
function moveDue({ queue }: DeliveryState, to: DeliveryState): void {
  for (let sequence = queue.first(); sequence > 0; sequence = queue.first()) {
    to.queue.add(sequence);
    queue.delete(sequence);
  }
}
