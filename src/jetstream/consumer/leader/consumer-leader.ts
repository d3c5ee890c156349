/**
 * Hot: a consumer while this server decides for it: alone, or for one term of its Raft group. All that belongs to serving
 * clients is in here, and ends with it. Budget beyond the copy of a message: 2 µs per delivery, 2 µs per acknowledgement, no
 * object per message. Guarded by the bench rows of consumers.
 *
 * `finder` finds the next message; `deliveries` hands it to `pull` or `push`, which knows who gets it; `inbox` reads
 * acknowledgements and `ackWait` misses them; `life` ends a consumer that nobody uses; `log` commits what they all change.
 * `features` has order per key and dead letters, where the consumer asks for them.
 *
 * Nothing runs by itself: `signal` puts the leader into the queue of the server (delivery-turns.ts), which calls `takeTurn`. A
 * turn ends after a number of messages, at the end of the stream, when nobody can take more, or when a read has to wait for
 * the disk; whoever changes one of these signals again.
 */

import type { Timer } from '../../../platform/clock.ts';
import { afterDuration } from '../../../platform/timer-kinds.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import type { ConsumerSettings } from '../../config/consumer-settings.ts';
import type { CommitLog } from '../commit-log.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import type { ConsumerClients } from '../consumer-info.ts';
import { AckInbox } from './ack-inbox.ts';
import { AckWait } from './ack-wait.ts';
import { ConsumerLife } from './consumer-life.ts';
import type { Target } from './deliveries.ts';
import { Deliveries } from './deliveries.ts';
import type { TurnTaker } from './delivery-turns.ts';
import { type DeliveryTurns, deliveryTurns } from './delivery-turns.ts';
import type { LeaderContext } from './leader-context.ts';
import { LeaderFeatures } from './leader-features.ts';
import type { Found } from './message-finder.ts';
import { MessageFinder } from './message-finder.ts';
import { PullTarget } from './pull-target.ts';
import { PushTarget } from './push-target.ts';
import { ReplayPace } from './replay-pace.ts';
import { ResetRequests } from './reset-requests.ts';

const noPayload = Buffer.alloc(0);

export class ConsumerLeader implements LeaderContext, Target, TurnTaker {
  log: CommitLog;
  /** Before that it decides, but its stream has not begun, or it is still counting. */
  isServing = false;
  private hasEnded = false;
  queued = false;
  readonly pull: PullTarget | null;
  readonly push: PushTarget | null;
  readonly ackWait: AckWait;
  readonly life: ConsumerLife;
  readonly features: LeaderFeatures;
  private readonly consumer: ConsumerContext;
  private readonly finder: MessageFinder;
  private readonly deliveries: Deliveries;
  private readonly inbox: AckInbox;
  private readonly resets: ResetRequests;
  readonly turns: DeliveryTurns;
  private waitTimer: Timer | null = null;
  private waitUntilMs = 0;
  private replay: ReplayPace | null = null;
  isPacing = false;

  constructor(consumer: ConsumerContext, log: CommitLog) {
    this.consumer = consumer;
    this.log = log;
    this.turns = deliveryTurns(consumer.host);
    this.features = new LeaderFeatures(consumer, this);
    this.finder = new MessageFinder(consumer, this);
    this.pull = consumer.settings.push ? null : new PullTarget(consumer, this);
    this.push = consumer.settings.push ? new PushTarget(consumer, this) : null;
    const target = { pull: this.pull, push: this.push };
    this.inbox = new AckInbox(consumer, this);
    this.resets = new ResetRequests(consumer);
    this.life = new ConsumerLife(consumer, this, target);
    this.deliveries = new Deliveries(consumer, this, this.finder, target);
    this.ackWait = new AckWait(consumer, this);
  }

  /** Everything is known: listens, and delivers from now on. */
  serve(): void {
    if (this.isServing || this.hasEnded) return;
    this.isServing = true;
    const { settings, stream } = this.consumer;
    if (settings.replayOriginal) this.replay = new ReplayPace(stream.store.state().lastSequence);
    this.features.applySettings();
    this.inbox.open();
    this.push?.open();
    this.pull?.open();
    this.resets.open();
    this.life.open();
    this.ackWait.open();
    this.signal();
  }

  /** `deleted`: whoever waits is told. */
  end(deleted: boolean): void {
    this.isServing = false;
    this.hasEnded = true;
    this.features.close();
    this.pull?.close(deleted);
    this.push?.close();
    this.inbox.close();
    this.resets.close();
    this.life.close();
    this.ackWait.close();
    this.waitTimer?.clear();
    this.waitTimer = null;
  }

  /** The consumer joins or leaves a group. */
  setLog(log: CommitLog): void {
    this.log = log;
    if (this.isServing) this.features.applySettings();
  }

  /** The consumer has another configuration; the arguments are what it had before. */
  onConfig(config: ConsumerConfig, settings: ConsumerSettings): void {
    this.log.onSettings?.();
    if (settings.ackWaitMs !== this.consumer.settings.ackWaitMs) this.ackWait.onChanged();
    if (!this.isServing) return;
    this.features.applySettings();
    this.push?.applySettings(settings);
    this.life.applyConfig(config);
    this.signal();
  }

  /** Messages that match were stored. */
  onStored(): void {
    if (this.push !== null ? this.push.active : this.pull!.waiting.size > 0) this.signal();
  }

  /** A message that matches is gone; `quietly`: purged, not lost. */
  onRemoved(sequence: number, quietly: boolean): void {
    const { consumer } = this;
    const { state } = this.log;
    const deliveries = (state.redeliveries.get(sequence) ?? 0) || 1;
    const delivery = state.remove(sequence);
    if (delivery === 0) return;
    consumer.marks.lastAckedMs = consumer.nowMs;
    consumer.changed();
    this.signalIfCapacity();
    if (quietly) return;
    const reason = 'Unacknowledged message was deleted';
    consumer.events.terminated({ sequence, delivery, deliveries }, reason);
  }

  /** The stream was purged, and nothing before `first` is left for this consumer. */
  onPurged(first: number): void {
    const { consumer } = this;
    const { state } = this.log;
    // A stream that was emptied at once does not tell of each message.
    if (state.dropBefore(first)) {
      consumer.marks.lastAckedMs = consumer.nowMs;
      this.signal();
    }
    state.passPurged(first);
    consumer.changed();
  }

  onPull(reply: string, body: string): void {
    if (this.pull !== null) this.pull.request(reply, body);
    else this.push?.refusePull(reply);
  }

  sendStatus(to: string, header: Buffer): void {
    if (this.consumer.closed) this.consumer.account.publish(to, noPayload, header);
    else this.log.sendStatus(to, header);
  }

  /** Without the pull requests that are over. */
  clients(): ConsumerClients {
    const { pull, push } = this;
    if (pull?.waiting.size) pull.sweep(false);
    return { waiting: pull?.waiting.size ?? 0, isBound: push?.active ?? false, pin: pull?.pin };
  }

  // ---- turns ----

  signal(): void {
    if (!this.isServing || this.queued) return;
    // Without a request, only a replay and the log of a group have something to do in a turn.
    const isIdle = this.pull?.waiting.size === 0 && this.replay === null && !this.log.onIdle;
    if (!isIdle) this.turns.add(this);
  }

  signalIfCapacity(): void {
    const { maxAckPending } = this.consumer.settings;
    if (maxAckPending > 0 && this.log.state.pending.count >= maxAckPending - 1) this.signal();
  }

  signalAfter(ms: number, kind?: 'pacing'): void {
    const untilMs = this.consumer.steadyMs + ms;
    if (!this.isServing || (this.waitTimer !== null && this.waitUntilMs <= untilMs + 1)) return;
    this.waitTimer?.clear();
    this.waitUntilMs = untilMs;
    const { host } = this.consumer;
    const ring = (): void => {
      this.waitTimer = null;
      this.signal();
    };
    this.waitTimer =
      kind === undefined
        ? afterDuration(host, ms, ring, (jump) => this.skipReplay(jump.ms))
        : host.timers.after(ms, ring, kind);
  }

  /** Returns how much a jump of the clock shortens the wait. */
  private skipReplay(ms: number): number {
    if (!this.isPacing) return 0;
    this.replay?.skip(ms, this.consumer.steadyMs);
    this.waitUntilMs -= ms;
    return ms;
  }

  get unread(): LeaderContext['unread'] {
    return this.finder.unread;
  }

  takeTurn(messages: number): boolean {
    if (!this.isServing || this.consumer.stream.closed) return false;
    const hasMore = !this.consumer.isHalted && this.deliverSome(messages);
    this.deliveries.endTurn();
    if (!hasMore) this.log.onIdle?.();
    return hasMore;
  }

  private deliverSome(messages: number): boolean {
    const { consumer } = this;
    let found: Found = 'ok';
    this.isPacing = false;
    if (!consumer.isPaused) {
      const { nowMs, steadyMs } = consumer;
      const { pull, push } = this;
      let left = messages;
      while (left > 0 && (push === null ? pull!.waiting.size > 0 : push.mayDeliver)) {
        if (this.log.isFull) return false;
        found = this.finder.next();
        if (left === messages && found === 'ok' && this.log.awaitsTurn?.()) return false;
        if (this.replay !== null && found === 'ok' && this.awaitsPace(this.replay, steadyMs))
          return false;
        if (found === 'ok' ? !this.deliveries.next(nowMs, steadyMs) : found !== 'held') break;
        left--;
      }
      if (left === 0) return true;
    }
    if (found === 'cold') {
      if (this.finder.hasFailed) this.pull?.onUnreadable();
      return false;
    }
    if (this.replay !== null && this.hasCaughtUp(this.replay)) this.replay = null;
    this.pull?.onIdle(found !== 'full', consumer.isPaused || found === 'full');
    return false;
  }

  /** A redelivery has its own time, and does not move that of the next new message. */
  private awaitsPace(replay: ReplayPace, steadyMs: number): boolean {
    const waitMs = this.finder.again ? 0 : replay.waitMs(this.finder.msg, steadyMs);
    this.isPacing = waitMs > 0;
    if (this.isPacing) this.signalAfter(waitMs);
    return this.isPacing;
  }

  private hasCaughtUp({ through }: ReplayPace): boolean {
    const { state, count } = this.consumer;
    return state.nextSequence > through || count.reported === 0;
  }
}
