/**
 * Hot: the commit log of a consumer while this server leads its group; there is one for each term. It counts the ops that were
 * proposed, received and applied, and lets out what waited for them.
 *
 * A message leaves when a majority has received the op of its delivery (raft/receipts.ts), unless `awaitsCommit`. Everything else
 * waits for the commit.
 */

import type { Timer } from '../../../platform/clock.ts';
import { entryTypes } from '../../../raft/entry-list.ts';
import { insistsOnSync } from '../../config/feature-keys.ts';
import type { CommitLog, Outlet } from '../../consumer/commit-log.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import type { WaitingRequest } from '../../consumer/leader/wait-queue.ts';
import type { DeliveryState } from '../../consumer/state/delivery-state.ts';
import { LeadershipLost } from '../../errors/leadership-lost.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import { encodeAcked, encodeDelivered, encodePosition } from './consumer-ops.ts';
import type { KnownPullers } from './known-pullers.ts';
import type { LoggedSettings } from './logged-settings.ts';
import type { Proposer } from './proposing-state.ts';
import { ProposingState } from './proposing-state.ts';
import { PullReports } from './pull-reports.ts';
import { UncommittedDeliveries } from './uncommitted-deliveries.ts';

/** Ops in flight. Beyond them only acknowledgements are proposed, of which there is one for each delivery. */
const opsInFlightMax = 32_768;
/** Deliveries for which nothing waits are proposed so much later. */
const latestMs = 20;
/** MQTT tells from the count of deliveries whether a client may have a message already, which QoS 2 relies on. */
const mqttStreamPrefix = '$MQTT_';

type Logged = Pick<
  Consumer,
  'host' | 'account' | 'stream' | 'settings' | 'committed' | 'retention' | 'leader' | 'changed'
>;

interface Waiter {
  readonly after: number;
  resolve(): void;
  reject(error: Error): void;
}

export class RaftCommitLog implements CommitLog, Proposer {
  readonly state: DeliveryState;
  readonly outlet: Outlet;
  readonly deferred: UncommittedDeliveries;
  readonly pulls: PullReports;
  proposed = 0;
  private applied = 0;
  private received = 0;
  /** For entries that have left and are not received yet: how many ops were proposed up to their end. */
  private readonly sent: { readonly index: number; readonly ops: number }[] = [];
  private readonly consumer: Logged;
  private readonly group: RaftGroup;
  private readonly settings: LoggedSettings;
  private readonly waiters: Waiter[] = [];
  /** A delivery that is not proposed yet, unless its sequence is 0. */
  private readonly latest = { delivery: 0, sequence: 0, nowMs: 0 };
  private latestTimer: Timer | undefined;
  /** The filters that this term has proposed last, and the number of the op that brought them. */
  private filters: { readonly text: string; readonly op: number } | undefined;
  private isEnded = false;

  /** `inherited`: the pull requests that waited at the last leader. */
  constructor(
    consumer: Logged,
    group: RaftGroup,
    settings: LoggedSettings,
    inherited: KnownPullers,
  ) {
    this.settings = settings;
    this.consumer = consumer;
    this.group = group;
    this.deferred = new UncommittedDeliveries(consumer, this);
    this.state = new ProposingState(consumer.committed, this);
    // Nothing waits for a quorum where nothing is delivered again, or the receiver looks for gaps itself.
    const defers = this.state.policy !== 'none' && !consumer.settings.flowControl;
    this.outlet = defers ? this.deferred : consumer.account.delivery;
    this.pulls = new PullReports(inherited, (op, type) => this.proposeUnawaited(op, type));
  }

  get isOverrun(): boolean {
    return this.proposed - this.applied >= opsInFlightMax;
  }

  get isFull(): boolean {
    return this.isOverrun || this.deferred.isFull;
  }

  awaitsTurn(): boolean {
    return !this.group.mayWake();
  }

  get isIdle(): boolean {
    return this.applied >= this.proposed && this.latest.sequence === 0;
  }

  propose(op: Buffer, type: number = entryTypes.normal): void {
    this.proposeLatest();
    this.proposed++;
    this.group.propose(op, type);
  }

  private proposeUnawaited(op: Buffer, type?: number): void {
    this.proposeLatest();
    this.proposed++;
    this.group.proposeUnawaited(op, type);
  }

  proposeDelivered(op: Buffer): void {
    if (this.awaitsCommit()) this.propose(op);
    else {
      this.proposed++;
      this.group.proposeForReceipts(op);
    }
  }

  /** Whether a promise would be broken if a power failure made the consumer forget a delivery, or an acknowledgement before it. */
  private awaitsCommit(): boolean {
    const { settings, stream, leader } = this.consumer;
    return (
      settings.maxDeliver > 0 ||
      settings.maxAckPending === 1 ||
      settings.flowControl ||
      (settings.order ?? settings.deadLetters ?? leader?.features.order) !== undefined ||
      stream.name.startsWith(mqttStreamPrefix) ||
      insistsOnSync(stream.config)
    );
  }

  proposeAcked(delivery: number, sequence: number): void {
    this.proposeUnawaited(encodeAcked(delivery, sequence));
    this.group.commitSoon();
  }

  onSettings(): void {
    const text = this.consumer.settings.filters.join(' ');
    const areOther = text !== this.filters?.text;
    if (areOther) this.proposePassed();
    this.propose(this.settings.encodeEntry(this.group.core.term), entryTypes.config);
    if (areOther) this.filters = { text, op: this.proposed };
  }

  /** An interest stream would keep what was passed over by the old filters and matches the new ones. */
  private proposePassed(): void {
    const { nextSequence, deliveredStream } = this.state;
    if (this.filters === undefined || this.consumer.stream.config.retention !== 'interest') return;
    if (nextSequence > deliveredStream + 1) this.propose(encodePosition('skip', nextSequence));
  }

  /** Resolves when every later leader will have the present filters. Rejects with LeadershipLost. */
  async whenFiltersCommitted(): Promise<void> {
    if (this.applied < (this.filters?.op ?? 0)) await this.settled();
  }

  noteLatest(delivery: number, sequence: number, nowMs: number): void {
    const { latest } = this;
    latest.delivery = delivery;
    latest.sequence = sequence;
    latest.nowMs = nowMs;
    this.latestTimer ??= this.consumer.account.host.timers.after(
      latestMs,
      () => {
        this.latestTimer = undefined;
        this.proposeLatest();
      },
      'pacing',
    );
  }

  private proposeLatest(): void {
    const { delivery, sequence, nowMs } = this.latest;
    if (sequence === 0) return;
    this.latest.sequence = 0;
    this.propose(encodeDelivered(delivery, sequence, 1, nowMs));
  }

  /** All ops have left, in entries up to this index. */
  onSent(index: number): void {
    if (this.deferred.hasMessages && !this.awaitsCommit())
      this.sent.push({ index, ops: this.proposed });
  }

  /** The group has taken a step, so a majority may have received more. */
  onStep(): void {
    const { sent, received } = this;
    if (sent.length === 0) return;
    const { receivedIndex } = this.group.core;
    while (sent.length > 0 && sent[0]!.index <= receivedIndex) this.received = sent.shift()!.ops;
    // The consumer may have been updated since these entries left.
    if (this.received === received || this.awaitsCommit()) return;
    const { isFull } = this;
    this.deferred.release(this.applied, this.received);
    if (isFull) this.consumer.leader?.signal();
  }

  /** So many more of its ops are applied. */
  onApplied(count: number): void {
    const { waiters, isFull } = this;
    this.applied += count;
    this.deferred.release(this.applied);
    while (waiters.length > 0 && waiters[0]!.after <= this.applied) waiters.shift()!.resolve();
    if (isFull) this.consumer.leader?.signal();
  }

  /** Resolves when all changes so far are committed. Rejects with LeadershipLost. */
  settled(): Promise<void> {
    if (this.isEnded) return Promise.reject(new LeadershipLost());
    this.proposeLatest();
    if (this.isIdle) return Promise.resolve();
    this.group.hurry();
    return new Promise((resolve, reject) =>
      this.waiters.push({ after: this.proposed, resolve, reject }),
    );
  }

  commitProgress(): Promise<void> {
    return this.settled();
  }

  onNumbered(): void {}

  /** A delivery that is deferred leaves behind all ops before its own. */
  commitFinished(_sequences: readonly number[], done: (error?: Error) => void): void {
    if (this.outlet === this.deferred) done();
    else this.settled().then(() => done(), done);
  }

  sendStatus(to: string, header: Buffer): void {
    this.deferred.sendStatus(to, header);
  }

  ack(sequence: number, reply: string): void {
    this.state.ack(sequence);
    if (reply === '' && !this.consumer.retention.active) this.consumer.changed();
    else this.onDone(sequence, reply);
  }

  ackAll(sequence: number, delivery: number, reply: string): void {
    this.state.ackAll(sequence, delivery);
    if (reply === '') this.consumer.changed();
    else this.onDone(sequence, reply);
  }

  ackByDelivery(sequence: number): void {
    this.onDone(sequence, '');
  }

  async reset(_first: number, _resets: number, begin: () => void): Promise<void> {
    begin();
    await this.settled();
  }

  private onDone(sequence: number, reply: string): void {
    const { state } = this;
    const { account } = this.consumer;
    // Members remove by acknowledgements, also where clients send none.
    if (state.policy === 'none') this.proposeAcked(state.deliveredConsumer, sequence);
    if (reply === '') return;
    this.deferred.respond(reply);
    this.group.hurry();
    if (this.isIdle) account.host.deliverer.afterwards(() => this.deferred.release(this.applied));
  }

  onRequest(request: WaitingRequest): void {
    if (!this.isOverrun) this.pulls.onRequest(request);
  }

  onWaiting(reply: string, by: 1 | -1): void {
    this.pulls.onWaiting(reply, by);
  }

  onIdle(): void {
    if (!this.isOverrun) this.pulls.flush();
  }

  /** Returns the reply subjects of the pull requests that still expect something. */
  end(): Set<string> {
    this.isEnded = true;
    this.latestTimer?.clear();
    for (const waiter of this.waiters.splice(0)) waiter.reject(new LeadershipLost());
    if (this.consumer.settings.push) return new Set();
    return new Set([...this.deferred.receivers(), ...this.pulls.requests.keys()]);
  }
}
