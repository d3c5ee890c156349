/**
 * Hot: delivers the message that a consumer has found to its receiver. Budget beyond the copy of the message: 2
 * µs, no object. Guarded by the bench rows of consumers.
 *
 * A message counts as delivered only when a receiver takes it: sequences advance after the delivery, in the same
 * turn.
 */

import { NumberedReply } from '../../../deliver/numbered-reply.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import { paddingAfter } from './ack-subject.ts';
import type { LeaderContext } from './leader-context.ts';
import type { MessageFinder } from './message-finder.ts';
import type { PullTarget } from './pull-target.ts';
import type { PushTarget } from './push-target.ts';
import { headersOnly } from './shown-header.ts';
import { subjectNames } from './subject-names.ts';

type ConsumerView = Pick<
  ConsumerContext,
  'account' | 'stream' | 'name' | 'settings' | 'state' | 'marks' | 'count' | 'retention' | 'changed'
>;
type LeaderView = Pick<LeaderContext, 'log' | 'ackWait' | 'features'>;

export class Deliveries {
  private readonly consumer: ConsumerView;
  private readonly leader: LeaderView;
  private readonly finder: MessageFinder;
  private readonly target: Target;
  /** The reply subject that acknowledges the current message. */
  private readonly reply: NumberedReply;
  /** The last message that this turn has delivered, or 0. */
  private last = 0;

  constructor(consumer: ConsumerView, leader: LeaderView, finder: MessageFinder, target: Target) {
    this.consumer = consumer;
    this.leader = leader;
    this.finder = finder;
    this.target = target;
    this.reply = new NumberedReply(`$JS.ACK.${subjectNames(consumer)}.`);
  }

  /** False: nobody can take it now. */
  next(nowMs: number, steadyMs: number): boolean {
    const { consumer, finder } = this;
    const { pull, push } = this.target;
    const { state } = consumer;
    const { msg, again } = finder;
    const { sequence } = msg;
    const deliveries = again ? state.deliveriesWithNext(sequence, true) : 1;
    const { pending } = state;
    const delivery = finder.isReleased
      ? pending.delivery(pending.find(sequence))
      : state.deliveredConsumer + 1;
    this.setReply(deliveries, delivery);
    const shown = consumer.settings.headersOnly ? headersOnly(msg) : undefined;
    const { order } = this.leader.features;
    if (order !== undefined) order.sending = sequence;
    state.withheldEarly = 0;
    const delivered =
      push !== null
        ? push.deliver(msg, this.reply, shown, steadyMs)
        : pull!.deliver(msg, this.reply, shown, steadyMs);
    if (order !== undefined) order.sending = 0;
    if (!delivered) return false;
    if (finder.isReleased) {
      state.deliverReserved(sequence, nowMs);
      order?.onReleased(sequence, delivery);
    } else this.enter(sequence, deliveries, nowMs);
    if (state.withheldEarly === sequence) state.withhold(sequence, deliveries);
    consumer.marks.lastDeliveredMs = nowMs;
    this.last = sequence;
    if (state.policy === 'none') {
      if (consumer.retention.active) this.leader.log.ackByDelivery(sequence);
    } else if (consumer.settings.backoffMs.length > 0) this.leader.ackWait.onDelivered(sequence);
    push?.afterDelivery();
    return push === null || !push.hasBackPressure;
  }

  private enter(sequence: number, deliveries: number, nowMs: number): void {
    const { consumer, finder } = this;
    const { state } = consumer;
    state.deliver(sequence, deliveries, nowMs);
    this.leader.log.onNumbered(sequence, deliveries, nowMs);
    this.leader.features.order?.onDelivered(sequence, deliveries);
    if (finder.again) state.queue.delete(sequence);
    else {
      consumer.count.value--;
      finder.passed(sequence);
    }
  }

  /** Does once what all deliveries of a turn have in common. Only with a backoff do their times to be acknowledged differ. */
  endTurn(): void {
    const { consumer, last } = this;
    if (last === 0) return;
    this.last = 0;
    consumer.changed();
    if (consumer.state.policy !== 'none') this.leader.ackWait.onDelivered(last);
    const { account, count, marks, state } = consumer;
    const nowMs = marks.lastDeliveredMs;
    const lag = count.reported + state.pending.unsent;
    if (lag <= 0) marks.lagTrend.clear();
    else if (nowMs >= marks.lagTrend.dueMs)
      marks.lagTrend.sample(lag, nowMs, Number(account.js.host.options.stalledAfterNs) / 1e6);
  }

  private setReply(deliveries: number, delivery: number): void {
    const { state, count } = this.consumer;
    const { msg, again } = this.finder;
    const toCome = count.reported + state.pending.unsent;
    const left = Math.max(0, again ? toCome : toCome - 1);
    this.reply.padding = paddingAfter(state.resets);
    this.reply.set(deliveries, msg.sequence, delivery, left, msg);
  }
}

/** The receiver of a consumer's messages. Exactly one of the two is set. */
export interface Target {
  readonly pull: PullTarget | null;
  readonly push: PushTarget | null;
}
