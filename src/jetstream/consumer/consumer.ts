/**
 * Hot: one consumer of a stream: finds the next message, gives it to whoever is to get it, and keeps what
 * is delivered and not acknowledged. Budget beyond the copy of a message: 2 µs per delivery, 2 µs per
 * acknowledgement, no object per message. Guarded by the bench rows of consumers.
 *
 * Its parts: `state` (delivery-state.ts) knows sequences, floors and pending entries; `finder` finds the next
 * message; `deliveries` hands it to `pull` or `push`, which knows who gets it; `inbox` reads acknowledgements, `acks`
 * keeps them and `ackWait` misses them; `count` is num_pending; `life` ends a consumer nobody uses.
 *
 * Nothing runs by itself: `signal` puts the consumer into the queue of the server (delivery-turns.ts), which
 * calls `takeTurn`. A turn ends after a number of messages, at the end of the stream, when nobody
 * can take more, or when a read has to wait for the disk; whoever changes one of these signals again.
 *
 * In a cluster it does nothing until it begins alone or leads its group (cluster/consumer/).
 */

import { errorText } from '../../base/error-text.ts';
import type { Timer } from '../../platform/clock.ts';
import type { ConsumerStore } from '../../store/consumer-store.ts';
import type { ConsumerState } from '../../store/format/consumer-state.ts';
import type { Replica } from '../replication/replica.ts';
import type { JsAccount } from '../local/js-account.ts';
import type { Stream } from '../local/stream.ts';
import { AckInbox } from './leader/ack-inbox.ts';
import { AckWait } from './leader/ack-wait.ts';
import { Acknowledgements } from './local-commit-log.ts';
import type { ConsumerLeadership, Outlet } from './consumer-cluster.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { toldConfig, toldUpdate } from '../config/consumer-definition.ts';
import { ConsumerEvents } from './consumer-events.ts';
import { type ConsumerInfo, consumerInfo } from './consumer-info.ts';
import { ConsumerLife } from './leader/consumer-life.ts';
import { resetConsumer } from './consumer-reset.ts';
import { type ConsumerSettings, settingsOf } from '../config/consumer-settings.ts';
import { Deliveries } from './leader/deliveries.ts';
import { DeliveryState } from './state/delivery-state.ts';
import { type DeliveryTurns, deliveryTurns, type TurnTaker } from './leader/delivery-turns.ts';
import { type Found, MessageFinder } from './leader/message-finder.ts';
import { PendingCount } from './pending-count.ts';
import { PullTarget } from './leader/pull-target.ts';
import { PushTarget } from './leader/push-target.ts';
import { encodedState, recoveredStart } from './state/recovered-state.ts';
import { ResetRequests } from './leader/reset-requests.ts';
import type { Retention } from './retention.ts';
import type { StartPosition } from './state/start-position.ts';

const noPayload = Buffer.alloc(0);

export class Consumer implements TurnTaker {
  readonly stream: Stream;
  readonly account: JsAccount;
  readonly name: string;
  readonly createdNs: bigint;
  config: ConsumerConfig;
  settings: ConsumerSettings;
  /** What it works with. Only on the leader of a group that is not `kept`, but ahead of it. */
  state: DeliveryState;
  /** What is written, and what the stream's retention goes by. */
  readonly kept: DeliveryState;
  /** Its state changes by what happens on this server, and not by what another one tells. */
  decides: boolean;
  /** It serves clients. */
  leads = false;
  replica: Replica | undefined = undefined;
  leadership: ConsumerLeadership | undefined = undefined;
  outlet: Outlet;
  /** `cluster` of its info. */
  clusterInfo: (() => object | undefined) | undefined = undefined;
  /** Where a reset leads to that is not durable yet. */
  nextState: DeliveryState | undefined = undefined;
  /** Undefined for a consumer of a mirror or source: its state is not kept. */
  readonly store: ConsumerStore | undefined;
  readonly pull: PullTarget | null;
  readonly push: PushTarget | null;
  readonly deliveries: Deliveries;
  readonly acks: Acknowledgements;
  readonly ackWait: AckWait;
  readonly events: ConsumerEvents;
  readonly life: ConsumerLife;
  readonly retention: Retention;
  closed = false;
  queued = false;
  readonly finder: MessageFinder;
  /** num_pending. */
  readonly count: PendingCount;
  /** Counting anew, starting, resetting: nothing is delivered meanwhile. */
  private held = 0;
  /** Sequences are numbers here; one beyond them is told as it was asked for. */
  askedStart = 0n;
  /** The floor with which its group began: nats-server tells it as 0. */
  groupFloor = 0;
  /** Milliseconds since 1970; 0: never. */
  lastDeliveredMs = 0;
  lastAckedMs = 0;
  private readonly turns: DeliveryTurns;
  private readonly inbox: AckInbox;
  private readonly resets: ResetRequests;
  private waitTimer: Timer | null = null;

  constructor(parts: ConsumerParts) {
    this.stream = parts.stream;
    this.account = parts.stream.account;
    this.name = parts.name;
    this.createdNs = parts.createdNs;
    this.config = toldConfig(parts.config);
    this.store = parts.store;
    this.retention = parts.retention;
    this.settings = settingsOf(parts.config);
    this.state = new DeliveryState(parts.config.ack_policy);
    this.kept = this.state;
    this.decides = !this.isAssigned;
    this.outlet = this.account.delivery;
    this.turns = deliveryTurns(this.account.js.host);
    this.events = new ConsumerEvents(this);
    this.finder = new MessageFinder(this);
    this.count = new PendingCount(this);
    this.pull = this.settings.push ? null : new PullTarget(this);
    this.push = this.settings.push ? new PushTarget(this) : null;
    this.inbox = new AckInbox(this);
    this.resets = new ResetRequests(this);
    this.life = new ConsumerLife(this, () => parts.onUnused(this));
    this.deliveries = new Deliveries(this);
    this.acks = new Acknowledgements(this);
    this.ackWait = new AckWait(this);
  }

  /** The wall clock, which may jump: for times that are shown or stored. */
  get nowMs(): number {
    return this.account.js.host.clock.nowMs();
  }

  /** For how long something waits, or is quiet. */
  get steadyMs(): number {
    return this.account.js.host.clock.monotonicMs();
  }

  /** Durable or not, it was given a name by whoever made it. */
  get isDurable(): boolean {
    return (this.config.durable_name ?? '') !== '';
  }

  /** The meta group of a cluster knows it, and decides where it lives and when it ends. */
  get isAssigned(): boolean {
    return this.account.js.consumerCluster !== undefined && this.config.direct !== true;
  }

  // ---- life ----

  /** The sequence where a new consumer begins, with the sequences it delivers before. */
  startAt(position: StartPosition): void {
    this.askedStart = this.config.opt_start_seq ?? 0n;
    this.state.start(position.sequence);
    this.finder.startAt(position);
  }

  /** Everything is known: listens, and delivers from now on. */
  start(): void {
    if (this.leads || this.closed || !this.decides) return;
    this.leads = true;
    this.inbox.open();
    this.push?.open();
    this.pull?.open();
    this.resets.open();
    this.life.open();
    this.ackWait.open();
    this.signal();
  }

  /** In a cluster: it has no group. Serves as soon as its stream has begun. */
  beginAlone(): void {
    if (!this.decides) {
      this.decides = true;
      const { store, replica, config } = this.stream;
      // A replica of a stream may be behind; only the one copy can have lost its tail.
      const restart =
        replica === undefined && config.num_replicas <= 1 && this.state.deliveredConsumer > 0;
      if (!recoveredStart(this.state, store, { restart, removesAcked: true })) {
        this.store?.flush().catch((error) => this.complain(error));
      }
      this.retention.onSettled(this);
    }
    if (this.retention.consumers.started) this.start();
  }

  /** Serves nobody until it is started again; `deleted`: whoever waits is told. */
  rest(deleted: boolean): void {
    this.leads = false;
    this.pull?.close(deleted);
    this.push?.close();
    this.inbox.close();
    this.resets.close();
    this.life.close();
    this.ackWait.close();
    this.waitTimer?.clear();
    this.waitTimer = null;
  }

  /** Ends everything but the state and the group; `deleted`: whoever waits is told. */
  stop(deleted: boolean): void {
    if (this.closed) return;
    this.closed = true;
    this.rest(deleted);
  }

  /** Sends a status, in its place among the messages. */
  tell(to: string, header: Buffer): void {
    if (this.leadership === undefined || this.closed) this.account.publish(to, noPayload, header);
    else this.leadership.tell(to, header);
  }

  /** Holds deliveries back until the function returned is called. */
  hold(): () => void {
    this.held++;
    let holding = true;
    return () => {
      if (!holding) return;
      holding = false;
      this.held--;
      this.signal();
    };
  }

  // ---- what the stream tells ----

  /** A message that matches was stored. */
  onStored(sequence: number): void {
    this.count.onStored(sequence);
    if (this.push !== null ? this.push.active : this.pull!.waiting.size > 0) this.signal();
  }

  /** A message that matches is gone; `quietly`: purged, not lost. */
  onRemoved(sequence: number, quietly: boolean): void {
    const { state } = this;
    if (this.finder.isToCome(sequence)) this.count.value--;
    if (!this.decides) return;
    const deliveries = (state.redeliveries.get(sequence) ?? 0) || 1;
    const delivery = state.remove(sequence, !quietly);
    if (delivery === 0) return;
    this.lastAckedMs = this.nowMs;
    this.changed();
    this.signalIfRoom();
    if (quietly) return;
    const reason = 'Unacknowledged message was deleted';
    this.events.terminated({ sequence, delivery, deliveries }, reason);
  }

  // ---- turns ----

  signal(): void {
    if (this.leads) this.turns.add(this);
  }

  /** A place became free under max_ack_pending. */
  signalIfRoom(): void {
    const { maxAckPending } = this.settings;
    if (maxAckPending > 0 && this.state.pending.count >= maxAckPending - 1) this.signal();
  }

  /** Tries again in a while. */
  signalAfter(ms: number): void {
    if (this.waitTimer !== null || !this.leads) return;
    this.waitTimer = this.account.js.host.timers.after(ms, () => {
      this.waitTimer = null;
      this.signal();
    });
  }

  get isPaused(): boolean {
    const { pauseUntilMs } = this.settings;
    return pauseUntilMs > 0 && this.nowMs < pauseUntilMs;
  }

  takeTurn(messages: number): boolean {
    if (!this.leads || this.stream.closed) return false;
    const hasMore = this.held === 0 && this.deliverSome(messages);
    if (!hasMore) this.leadership?.proposeWaiting();
    return hasMore;
  }

  private deliverSome(messages: number): boolean {
    let found: Found = 'ok';
    if (!this.isPaused) {
      const { nowMs, steadyMs } = this;
      let left = messages;
      while (left > 0 && this.somebodyWaits()) {
        if (this.leadership?.isFull === true) return false;
        found = this.finder.next();
        if (found !== 'ok' || !this.deliveries.next(nowMs, steadyMs)) break;
        left--;
      }
      if (left === 0) return true;
    }
    if (found !== 'cold') this.pull?.onIdle(found !== 'full', this.isPaused || found === 'full');
    return false;
  }

  private somebodyWaits(): boolean {
    return this.push !== null ? this.push.mayDeliver : this.pull!.waiting.size > 0;
  }

  /** The state is other than what is on disk. */
  changed(): void {
    this.store?.markDirty();
  }

  /** `+NXT`: an acknowledgement that asks for more. */
  onPull(reply: string, body: Buffer): void {
    if (this.pull !== null) this.pull.request(reply, body);
    else this.push?.refusePull(reply);
  }

  // ---- the control plane ----

  /** What is to be written of it. */
  encodeState(): ConsumerState {
    return encodedState(this.nextState ?? this.kept);
  }

  /** What follows from a change that is durable already did not work out: counts and retention may be behind. */
  complain(error: unknown): void {
    const { account, stream, name } = this;
    account.js.host.logger.warn(
      `JetStream consumer '${account.name} > ${stream.name} > ${name}' after a change: ${errorText(error)}`,
    );
  }

  /** The stream was purged, and nothing before `first` is left for this consumer. */
  onPurged(first: number): void {
    if (!this.decides) return;
    // A stream that was emptied at once does not tell of each message.
    if (this.state.dropBefore(first)) {
      this.lastAckedMs = this.nowMs;
      this.signal();
    }
    this.state.passPurged(first);
    this.changed();
  }

  /** See consumer-reset.ts. */
  reset(sequence: bigint): Promise<bigint> {
    return resetConsumer(this, sequence);
  }

  info(): ConsumerInfo {
    return consumerInfo(this);
  }

  /** A configuration that passed every check and is durable. Counts again when filters changed. */
  async useConfig(config: ConsumerConfig): Promise<void> {
    const old = this.settings;
    const oldConfig = this.config;
    this.config = toldUpdate(config, oldConfig);
    this.settings = settingsOf(config);
    this.leadership?.proposeSettings();
    if (old.ackWaitMs !== this.settings.ackWaitMs) this.ackWait.onChanged();
    if (this.leads) {
      this.push?.useSettings(old);
      this.life.useConfig(oldConfig);
    }
    this.signal();
    if (old.filters.join(' ') === this.settings.filters.join(' ')) return;
    this.retention.consumers.refile(this);
    await this.retention.onFilters(this, old.filters);
    await this.count.recount();
  }
}

export interface ConsumerParts {
  readonly stream: Stream;
  readonly name: string;
  readonly createdNs: bigint;
  /** Complete and checked. */
  readonly config: ConsumerConfig;
  readonly store: ConsumerStore | undefined;
  readonly retention: Retention;
  /** Nobody used it for its inactive threshold. */
  onUnused(consumer: Consumer): void;
}
