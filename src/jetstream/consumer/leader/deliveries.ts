/**
 * Hot: gives the message that a consumer has found to whoever is to get it. Budget beyond the copy of the message:
 * 2 µs, no object. Guarded by the bench rows of consumers.
 *
 * A message counts as delivered only when somebody takes it: sequences move after the delivery, in the same turn.
 */
import { NumberedReply } from '../../../deliver/numbered-reply.ts';
import type { Shown } from '../../../deliver/stored-delivery.ts';
import type { Consumer } from '../consumer.ts';
import { headersOnly, withPinId } from './shown-header.ts';
import { subjectNames } from './subject-names.ts';

export class Deliveries {
  private readonly consumer: Consumer;
  /** Acknowledges the message at hand. */
  private readonly reply: NumberedReply;

  constructor(consumer: Consumer) {
    this.consumer = consumer;
    this.reply = new NumberedReply(`$JS.ACK.${subjectNames(consumer)}.`);
  }

  /** False: nobody can take it now. */
  next(nowMs: number, steadyMs: number): boolean {
    const { consumer } = this;
    const { state, finder } = consumer;
    const { msg, again } = finder;
    const { sequence } = msg;
    const deliveries = state.deliveriesWithNext(sequence, again);
    this.setReply(deliveries);
    const shown = consumer.settings.headersOnly ? headersOnly(msg) : undefined;
    const delivered =
      consumer.push !== null
        ? consumer.push.deliver(msg, this.reply, shown, steadyMs)
        : consumer.pull!.deliver(msg, this.reply, shown, steadyMs);
    if (!delivered) return false;
    state.deliver(sequence, deliveries, nowMs);
    if (again) state.queue.delete(sequence);
    else {
      consumer.count.value--;
      finder.passed(sequence);
    }
    consumer.lastDeliveredMs = nowMs;
    consumer.store?.markDirty();
    if (state.policy !== 'none') consumer.ackWait.onDelivered(sequence);
    else if (consumer.retention.active) consumer.acks.commit('delivered', sequence, '');
    consumer.push?.afterDelivery();
    return consumer.push === null || !consumer.push.crowded;
  }

  private setReply(deliveries: number): void {
    const { state, count } = this.consumer;
    const { msg, again } = this.consumer.finder;
    const left = Math.max(0, again ? count.value : count.value - 1);
    this.reply.set(deliveries, msg.sequence, state.deliveredConsumer + 1, left, msg);
  }

  /** What the receiver gets to see instead of the header, when the consumer pins clients. */
  shownTo(shown: Shown | undefined, pinId: string): Shown {
    const header = shown?.header ?? this.consumer.finder.msg.header();
    const pinned = withPinId(header, pinId);
    return shown === undefined ? { header: pinned } : { ...shown, header: pinned };
  }
}
