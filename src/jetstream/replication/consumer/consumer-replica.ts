/**
 * A consumer as a member of its Raft group. All members apply the log (consumer-machine.ts). The leader serves clients
 * from a copy of that state, which proposes its changes (proposing-state.ts), and holds back what depends on them
 * (raft-commit-log.ts). When it stops leading the copy is thrown away.
 *
 * A consumer that serves alone goes on while it gets a group, and so does the only member of a group that is
 * dissolved: clients notice nothing of either.
 */
import type { AppendEntry } from '../../../raft/append-entry.ts';
import { type Entry, entryTypes } from '../../../raft/entry-list.ts';
import { keepDamaged } from '../../../store/file/quarantine.ts';
import { decodeConsumerState } from '../../../store/format/consumer-state.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { abstainWhileLacking, waitBriefly } from '../../consumer/consumer-cluster.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import type { DeliveryState } from '../../consumer/state/delivery-state.ts';
import { statusHeader } from '../../consumer/leader/pull-request.ts';
import { encodedState, recoveredStart, useState } from '../../consumer/state/recovered-state.ts';
import { LeadershipLost } from '../../errors/leadership-lost.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import type { Assigned, Replica, ReplicaParts } from '../replica.ts';
import type { StateMachine } from '../driver/state-machine.ts';
import type { CheckExchange } from '../check/check-exchange.ts';
import { ConsumerChecks } from '../check/consumer-checks.ts';
import { ConsumerLeader } from './raft-commit-log.ts';
import { ConsumerMachine } from './consumer-machine.ts';
import { encodePosition } from './consumer-ops.ts';
import { LoggedSettings } from './logged-settings.ts';
import { ProposingState } from './proposing-state.ts';

export interface ConsumerReplicaParts extends ReplicaParts {
  readonly checks: CheckExchange;
  /** Undefined: the meta group passes through states of the past, or has no such consumer any more. */
  readonly assigned: () => Assigned<ConsumerConfig> | undefined;
}

const leadershipChange = statusHeader(409, 'Leadership Change');
/** The log has every change: o.dat counts only without the group. */
const writeWithinMs = 2000;
const drainMsMax = 500;
/** How long a new consumer waits for the leader of its stream to know it. */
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
  private leader: ConsumerLeader | undefined;
  /** The cluster layer was told that it leads. */
  private isAnnounced = false;

  private constructor(consumer: Consumer, parts: ConsumerReplicaParts) {
    this.consumer = consumer;
    this.parts = parts;
    this.settings = new LoggedSettings(consumer, parts.assigned);
    this.machine = new ConsumerMachine(consumer, this.settings);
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
    group.drain = () => replica.drain();
    consumer.replica = replica;
    if (!replica.isOnlyMember || group.core.lastIndex > 0) replica.follow();
    group.start();
    abstainWhileLacking(consumer);
    return replica;
  }

  private makeChecks(): ConsumerChecks {
    const { consumer, group, machine, parts } = this;
    const { account, stream, name } = consumer;
    const { timers, logger } = account.js.host;
    return new ConsumerChecks(
      { group, timers, logger, exchange: parts.checks, hasFeature: parts.hasFeature },
      {
        label: `consumer '${account.name} > ${stream.name} > ${name}'`,
        state: () => (machine.isAgreed ? consumer.kept : undefined),
        whenIdle: (use) => void this.drain(() => use(machine.encodeState())),
        replaceState(state) {
          const place = account.js.storeParts(account, stream.name);
          void keepDamaged(place, `${name}.differed.dat`, machine.encodeState());
          machine.useState(decodeConsumerState(state));
        },
      },
    );
  }

  get differs(): boolean {
    return this.checks.isOutvoted || this.checks.member.dispute !== undefined;
  }

  get problem(): string | undefined {
    return (
      this.group.problem ?? (this.differs ? 'consumer differs from its other replicas' : undefined)
    );
  }

  private get isOnlyMember(): boolean {
    const { peers } = this.group.core.members;
    return peers.length === 1 && peers[0] === this.parts.groups.self;
  }

  // ---- StateMachine ----

  apply(entry: AppendEntry): void {
    const count = this.machine.apply(entry, (other) =>
      this.applyOther(other, entry.previousIndex + 1),
    );
    const { store } = this.consumer;
    // The next start may find the group dissolved. A write that fails is repeated.
    if (this.isOnlyMember) store?.flush().catch(() => {});
    else if (count > 0) store?.markDirty(writeWithinMs);
    this.leader?.onApplied(count);
  }

  private applyOther({ type, data }: Entry, index: number): void {
    if (type === entryTypes.check) void this.checks.member.apply(data, index);
    else if (type === entryTypes.repair) this.checks.applyRepair(data);
  }

  onCurrent(): void {
    this.checks.member.onCurrent();
  }

  onClosed(): void {
    this.checks?.close();
  }

  encodeState(): Buffer | undefined {
    return this.machine.isAgreed ? this.machine.encodeState() : undefined;
  }

  encodeAnnex(): Buffer | undefined {
    return this.settings.encodeAnnex();
  }

  useState(state: Buffer, _index: number, annex: Buffer): void {
    this.settings.apply(annex);
    this.machine.waiting.clear();
    this.machine.useState(decodeConsumerState(state));
  }

  onChange(): void {
    const { leader } = this.group.core;
    if (leader !== '' && leader !== this.parts.groups.self) this.follow();
    this.parts.onChange();
  }

  onLeader(leads: boolean): void {
    this.checks.onLeader(leads);
    if (!leads) {
      if (this.leader !== undefined) this.follow();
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
    const leader = this.takeOver();
    await consumer.count.recount();
    if (isFirst) await this.makeKnown(leader);
    if (this.leader !== leader) return;
    if (!consumer.leads) {
      consumer.start();
      for (const reply of machine.waiting) consumer.tell(reply, leadershipChange);
    }
    this.isAnnounced = true;
    this.parts.onLeader(true);
  }

  /** Rejects with LeadershipLost; in vain it hands over. */
  private async awaitSettings(): Promise<void> {
    const { consumer, group, settings } = this;
    const { term } = group.core;
    await waitBriefly(consumer.stream, outdatedMsMax, () => !settings.isOutdated);
    const leads = group.leads && group.core.term === term && !consumer.closed;
    if (leads && !settings.isOutdated) return;
    if (leads) void group.stepDown();
    throw new LeadershipLost();
  }

  private takeOver(): ConsumerLeader {
    const { consumer, machine } = this;
    const { kept } = consumer;
    const leader = new ConsumerLeader(consumer, this.group, this.settings, machine.waiting);
    this.leader = leader;
    leader.proposeSettings();
    if (machine.isAgreed) consumer.finder.restart();
    else if (kept.deliveredConsumer > 0) leader.propose(machine.encodeState(), entryTypes.snapshot);
    else leader.propose(encodePosition('skip', kept.deliveredStream + 1));
    consumer.state = new ProposingState(kept, leader);
    moveDue(kept, consumer.state);
    consumer.leadership = leader;
    consumer.decides = true;
    // Nothing waits for a quorum where nothing is delivered again, or the receiver looks for gaps itself.
    if (kept.policy !== 'none' && !consumer.settings.flowControl) consumer.outlet = leader.held;
    for (const reply of consumer.pull?.waiting.replies() ?? []) leader.onWaiting(reply, 1);
    recoveredStart(consumer.state, consumer.stream.store, { restart: false, removesAcked: true });
    return leader;
  }

  /** Who has made a consumer counts on where it begins, and on its interest in what is published next. */
  private async makeKnown(leader: ConsumerLeader): Promise<void> {
    await leader.settled();
    const { stream } = this.consumer;
    if (stream.config.retention !== 'interest') return;
    const { core } = this.group;
    await waitBriefly(stream, knownMsMax, () => {
      const peer = stream.replica?.group.core.leader ?? '';
      if (stream.leads || this.leader !== leader || !core.members.peers.includes(peer)) return true;
      this.group.act((_core, nowMs) => core.heartbeat(nowMs));
      return core.progressOf(peer) !== undefined;
    });
  }

  /** What counts as delivered is sent before another server takes over. `onIdle`: if all that it has proposed is applied. */
  private async drain(onIdle?: () => void): Promise<void> {
    const { consumer, leader } = this;
    if (leader === undefined) return;
    const release = consumer.hold();
    leader.proposeWaiting();
    await waitBriefly(consumer.stream, drainMsMax, () => leader.isIdle || this.leader !== leader);
    if (leader.isIdle && this.leader === leader) onIdle?.();
    release();
  }

  /** Serves nobody from now on. The next leader tells the pull requests that the group knows of. */
  private follow(): void {
    const { consumer } = this;
    if (!consumer.decides) return;
    const waiting = this.endTerm() ?? [...(consumer.pull?.waiting.replies() ?? [])];
    consumer.rest(false);
    consumer.decides = false;
    for (const reply of waiting) {
      if (!this.machine.waiting.has(reply)) consumer.tell(reply, leadershipChange);
    }
    if (!this.isAnnounced) return;
    this.isAnnounced = false;
    this.parts.onLeader(false);
  }

  private endTerm(): Set<string> | undefined {
    const { consumer, leader } = this;
    this.leader = undefined;
    consumer.leadership = undefined;
    consumer.outlet = consumer.account.delivery;
    consumer.state = consumer.kept;
    return leader?.end();
  }

  // ---- the end ----

  async dissolve(): Promise<void> {
    const { consumer, group } = this;
    await this.drain();
    // Answered acknowledgements are in the log only.
    const flushed = consumer.store?.flush();
    const { leader } = this;
    if (leader !== undefined && this.isOnlyMember) this.goOnAlone();
    else this.machine.waiting.clear();
    await Promise.all([group.queue.stop(), group.abstain('dissolved'), flushed]);
    if (consumer.decides) leader?.held.release(Number.POSITIVE_INFINITY);
    await group.destroy();
    consumer.replica = undefined;
    if (consumer.decides || consumer.closed) return;
    consumer.finder.restart();
    await consumer.count.recount();
  }

  private goOnAlone(): void {
    const { kept, state } = this.consumer;
    useState(kept, encodedState(state));
    moveDue(state, kept);
    this.endTerm();
  }
}

/** What is to be delivered again at once is no part of a written state. */
function moveDue({ queue }: DeliveryState, to: DeliveryState): void {
  for (let sequence = queue.first(); sequence > 0; sequence = queue.first()) {
    to.queue.add(sequence);
    queue.delete(sequence);
  }
}
