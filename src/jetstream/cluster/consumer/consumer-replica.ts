/**
 * A consumer as a member of its Raft group. All members apply the log (consumer-machine.ts). The leader serves clients
 * from a copy of that state, which proposes its changes (proposing-state.ts), and holds back what depends on them
 * (consumer-leader.ts). When it stops leading the copy is thrown away.
 *
 * A consumer that serves alone goes on while it gets a group, and so does the only member of a group that is
 * dissolved: clients notice nothing of either.
 */
import type { AppendEntry } from '../../../raft/append-entry.ts';
import { decodeConsumerState } from '../../../store/format/consumer-state.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { abstainWhileLacking, waitBriefly } from '../../consumer/consumer-cluster.ts';
import type { DeliveryState } from '../../consumer/delivery-state.ts';
import { statusHeader } from '../../consumer/pull-request.ts';
import { encodedState, recoveredStart, useState } from '../../consumer/recovered-state.ts';
import { LeadershipLost } from '../../groups/leadership-lost.ts';
import type { RaftGroup } from '../../groups/raft-group.ts';
import type { Replica, ReplicaParts } from '../../groups/replica.ts';
import type { StateMachine } from '../../groups/state-machine.ts';
import { ConsumerLeader } from './consumer-leader.ts';
import { ConsumerMachine } from './consumer-machine.ts';
import { encodePosition } from './consumer-ops.ts';
import { ProposingState } from './proposing-state.ts';

const leadershipChange = statusHeader(409, 'Leadership Change');
/** The log has every change: o.dat counts only without the group. */
const writeWithinMs = 2000;
const drainMsMax = 500;
/** How long a new consumer waits for the leader of its stream to know it. */
const knownMsMax = 1000;

export class ConsumerReplica implements Replica, StateMachine {
  group!: RaftGroup;
  private readonly consumer: Consumer;
  private readonly parts: ReplicaParts;
  private readonly machine: ConsumerMachine;
  private leader: ConsumerLeader | undefined;
  /** The cluster layer was told that it leads. */
  private isAnnounced = false;

  private constructor(consumer: Consumer, parts: ReplicaParts) {
    this.consumer = consumer;
    this.parts = parts;
    this.machine = new ConsumerMachine(consumer);
  }

  /** Rejects with the error of the disk, or when the consumer has ended meanwhile. */
  static async open(consumer: Consumer, parts: ReplicaParts): Promise<ConsumerReplica> {
    const replica = new ConsumerReplica(consumer, parts);
    const group = await parts.groups.open(parts.rules, replica);
    replica.group = group;
    if (consumer.closed) {
      await group.close();
      throw new Error('consumer closed');
    }
    group.drain = () => replica.drain();
    consumer.replica = replica;
    if (!replica.isOnlyMember || group.core.lastIndex > 0) replica.follow();
    group.start();
    abstainWhileLacking(consumer);
    return replica;
  }

  get problem(): string | undefined {
    return this.group.problem;
  }

  private get isOnlyMember(): boolean {
    const { peers } = this.group.core.members;
    return peers.length === 1 && peers[0] === this.parts.groups.self;
  }

  // ---- StateMachine ----

  apply(entry: AppendEntry): void {
    const count = this.machine.apply(entry);
    const { store } = this.consumer;
    // The next start may find the group dissolved. A write that fails is repeated.
    if (this.isOnlyMember) store?.flush().catch(() => {});
    else if (count > 0) store?.markDirty(writeWithinMs);
    this.leader?.onApplied(count);
  }

  encodeState(): Buffer | undefined {
    return this.machine.isAgreed ? this.machine.encodeState() : undefined;
  }

  useState(state: Buffer): void {
    this.machine.waiting.clear();
    this.machine.useState(decodeConsumerState(state));
  }

  onChange(): void {
    const { leader } = this.group.core;
    if (leader !== '' && leader !== this.parts.groups.self) this.follow();
    this.parts.onChange();
  }

  onLeader(leads: boolean): void {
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

  private takeOver(): ConsumerLeader {
    const { consumer, machine } = this;
    const { kept } = consumer;
    const leader = new ConsumerLeader(consumer, this.group, machine.waiting);
    this.leader = leader;
    if (machine.isAgreed) consumer.finder.restart();
    else if (kept.deliveredConsumer > 0) leader.proposeState(machine.encodeState());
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

  /** What counts as delivered is sent before another server takes over. */
  private async drain(): Promise<void> {
    const { consumer, leader } = this;
    if (leader === undefined) return;
    const release = consumer.hold();
    leader.proposeWaiting();
    await waitBriefly(consumer.stream, drainMsMax, () => leader.isIdle || this.leader !== leader);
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
