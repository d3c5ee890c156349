/** Hot: order per key and dead letters, while the metadata of a consumer asks for them. Both hear what its state finishes. */
import { isDeepStrictEqual } from 'node:util';
import type { ConsumerContext } from '../consumer-context.ts';
import { DeadLetters } from '../dead-letters/dead-letters.ts';
import { KeyOrder } from '../order/key-order.ts';
import type { DeliveryState, StateListener } from '../state/delivery-state.ts';
import type { LeaderContext } from './leader-context.ts';

type LeaderView = Pick<LeaderContext, 'log' | 'isServing' | 'signal' | 'signalIfCapacity'>;

export class LeaderFeatures implements StateListener {
  order: KeyOrder | undefined = undefined;
  deadLetters: DeadLetters | undefined = undefined;
  private readonly consumer: ConsumerContext;
  private readonly leader: LeaderView;
  private watched: DeliveryState | undefined = undefined;

  constructor(consumer: ConsumerContext, leader: LeaderView) {
    this.consumer = consumer;
    this.leader = leader;
  }

  /** The leader begins to serve, or has other settings or another log. */
  applySettings(): void {
    const { settings, state } = this.consumer;
    if (
      (settings.order ?? settings.deadLetters ?? this.watched) === undefined &&
      state.pending.unsent === 0
    )
      return;
    this.deadLetters?.onSettings();
    this.followOrder();
    if (settings.deadLetters === undefined) this.closeDeadLetters();
    else this.deadLetters ??= new DeadLetters(this.consumer, this.leader);
    this.watch((this.order ?? this.deadLetters) && this.leader.log.state);
  }

  /** Without the key there is an order for as long as it takes to send what was held. */
  private followOrder(): void {
    const { settings, state } = this.consumer;
    const isNeeded = settings.order !== undefined || state.pending.unsent > 0;
    const before = [this.order?.source, this.order?.filters];
    if (!isNeeded || !isDeepStrictEqual(before, [settings.order?.source, settings.filters]))
      this.closeOrder();
    if (!isNeeded || this.order !== undefined) return;
    this.order = new KeyOrder(this.consumer, this.leader);
    this.order.open();
  }

  private watch(state: DeliveryState | undefined): void {
    if (this.watched !== undefined) this.watched.listener = undefined;
    this.watched = state;
    if (state !== undefined) state.listener = this;
  }

  onFinished(sequence: number): void {
    this.order?.onFinished(sequence);
    this.deadLetters?.onFinished(sequence);
  }

  onStart(): void {
    this.close();
    this.applySettings();
  }

  close(): void {
    this.closeOrder();
    this.closeDeadLetters();
    this.watch(undefined);
  }

  private closeOrder(): void {
    this.order?.close();
    this.order = undefined;
  }

  private closeDeadLetters(): void {
    this.deadLetters?.close();
    this.deadLetters = undefined;
  }
}
