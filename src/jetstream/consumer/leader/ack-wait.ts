/** A consumer's single timer for overdue acknowledgements. Their messages are redelivered, or given up. */

import { afterWallTime, type Timer } from '../../../platform/clock.ts';
import { inTurns, type Pieces, turnsOfAccount } from '../../../platform/work-turns.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import { ackWaitDelayMs, type ExpiryRules } from '../state/delivery-state.ts';
import type { LeaderContext } from './leader-context.ts';

type ConsumerView = Pick<
  ConsumerContext,
  | 'host'
  | 'stream'
  | 'settings'
  | 'state'
  | 'events'
  | 'closed'
  | 'nowMs'
  | 'changed'
  | 'halt'
  | 'complain'
>;
type LeaderView = Pick<LeaderContext, 'isServing' | 'features' | 'signal' | 'signalIfCapacity'>;

export class AckWait implements ExpiryRules {
  private readonly consumer: ConsumerView;
  private readonly leader: LeaderView;
  private timer: Timer | null = null;
  private timerAtMs = 0;
  private notBeforeMs = 0;
  /** `Clock.setBackMs` when the stamps were last looked at. */
  private setBackMs: number;

  constructor(consumer: ConsumerView, leader: LeaderView) {
    this.consumer = consumer;
    this.leader = leader;
    this.setBackMs = consumer.host.clock.setBackMs ?? 0;
  }

  open(): void {
    if (this.consumer.state.pending.count > 0) this.arm(this.firstLookMs());
  }

  /** After a restart pending messages are looked at soon. */
  private firstLookMs(): number {
    const spread = 500 + this.consumer.host.random.below(1000);
    return Math.min(spread, this.consumer.settings.ackWaitMs + ackWaitDelayMs);
  }

  close(): void {
    this.timer?.clear();
    this.timer = null;
  }

  /** Nothing times out for this long, because acknowledgements may be waiting for a change of leader. */
  putOff(ms: number): void {
    this.notBeforeMs = this.consumer.host.clock.monotonicMs() + ms;
    if (this.timer === null) return;
    this.close();
    this.arm(ms);
  }

  /** Called when the consumer's ack_wait has changed. */
  onChanged(): void {
    if (this.timer !== null) this.arm(100);
  }

  onDelivered(sequence: number): void {
    this.arm(this.waitFor(sequence));
  }

  get ackWaitMs(): number {
    return this.consumer.settings.ackWaitMs;
  }

  get backoffMs(): readonly number[] {
    return this.consumer.settings.backoffMs;
  }

  get maxDeliver(): number {
    return this.consumer.settings.maxDeliver;
  }

  get firstSequence(): number {
    return this.consumer.stream.store.state().firstSequence;
  }

  onExceeded(sequence: number, deliveries: number): void {
    this.consumer.events.exceeded(sequence, deliveries);
    this.leader.signalIfCapacity();
  }

  sentSequences(): Float64Array | undefined {
    return this.leader.features.order?.sentSequences();
  }

  keeps(sequence: number): boolean {
    return this.leader.features.deadLetters?.takesFailed(sequence) === true;
  }

  private waitFor(sequence: number): number {
    const { backoffMs, ackWaitMs } = this.consumer.settings;
    if (backoffMs.length === 0) return ackWaitMs + ackWaitDelayMs;
    const done = this.consumer.state.redeliveries.get(sequence) ?? 0;
    return backoffMs[Math.min(done, backoffMs.length - 1)]! + ackWaitDelayMs;
  }

  arm(wantedMs: number): void {
    if (this.consumer.settings.ackWaitMs === 0 || !this.leader.isServing) return;
    const { clock, timers } = this.consumer.host;
    const nowMs = clock.monotonicMs();
    const ms = Math.max(wantedMs, this.notBeforeMs - nowMs);
    const atMs = nowMs + ms;
    if (this.timer !== null) {
      if (this.timerAtMs <= atMs) return;
      this.timer.clear();
    }
    this.timerAtMs = atMs;
    this.timer = afterWallTime(timers, ms, this.onTimer, ms <= 1);
  }

  private readonly onTimer = (): void => {
    this.timer = null;
    if (this.consumer.closed || this.consumer.stream.closed) return;
    this.followClock();
    const queued = this.consumer.state.queue.size;
    const nextMs = this.consumer.state.expire(this.consumer.nowMs, this);
    this.consumer.changed();
    if (this.consumer.state.queue.size > queued) this.leader.signal();
    if (nextMs > 0) this.arm(nextMs);
  };

  /** Deliveries from before the cluster put the clock back would otherwise wait that much longer. */
  private followClock(): void {
    const { host, state, nowMs } = this.consumer;
    const stepMs = (host.clock.setBackMs ?? 0) - this.setBackMs;
    if (stepMs === 0) return;
    this.setBackMs += stepMs;
    const { pending } = state;
    for (let slot = 0; slot < pending.slots; slot++) {
      if (!pending.isLive(slot) || pending.isUnsent(slot) || pending.stamp(slot) <= nowMs) continue;
      pending.setStamp(slot, Math.max(nowMs, pending.stamp(slot) - stepMs));
    }
  }

  /** Many are queued in pieces. Nothing is delivered meanwhile, so that no new message overtakes them. */
  redeliverAll(): void {
    const { consumer } = this;
    if (consumer.state.pending.count === 0) return;
    const queueing = inTurns(turnsOfAccount(consumer.stream.account), this.queueAll());
    if (queueing === undefined) return;
    void queueing.catch((error: unknown) => consumer.complain(error)).finally(consumer.halt());
  }

  private *queueAll(): Pieces<void> {
    const { consumer, leader } = this;
    const { state } = consumer;
    const pieces = state.expireAll(consumer.nowMs, this);
    while (!pieces.next().done) {
      yield;
      if (!leader.isServing || consumer.state !== state) return;
    }
    this.arm(consumer.settings.ackWaitMs + ackWaitDelayMs);
    leader.signal();
  }
}
