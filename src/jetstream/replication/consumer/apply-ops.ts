/**
 * Hot: the state of a consumer that its group has agreed on. Only ops change it, never what this server's replica of
 * the stream does. Budget: no allocation for a delivery or an acknowledgement.
 *
 * A start without a snapshot applies the log to o.dat, which has a part of it already: so an op that comes again
 * changes nothing that the ops behind it do not put right.
 */
import type { DeliveryState } from '../../consumer/state/delivery-state.ts';
import type { ConsumerOp } from './consumer-ops.ts';

export function applyDelivered(state: DeliveryState, op: ConsumerOp, maxDeliver: number): void {
  const { delivery, sequence, deliveries, timeMs } = op;
  if (sequence > state.deliveredStream) {
    state.deliveredConsumer = Math.max(0, delivery - 1);
    state.deliver(sequence, deliveries, timeMs);
    state.nextSequence = sequence + 1;
    return;
  }
  state.deliveredConsumer = Math.max(state.deliveredConsumer, delivery);
  if (state.policy === 'none') state.floorConsumer = state.deliveredConsumer;
  const slot = state.pending.find(sequence);
  if (slot < 0) return;
  state.pending.setStamp(slot, timeMs);
  if (op.termText !== '') state.markTerminated(sequence, op.termText);
  // A delivery has a number of its own, so none is mistaken for the end when max_deliver was lowered since.
  if (maxDeliver > 0 && deliveries > maxDeliver && delivery === state.pending.delivery(slot)) {
    state.giveUp(sequence, deliveries - 1);
  } else if (deliveries > 1 && deliveries - 1 > (state.redeliveries.get(sequence) ?? 0)) {
    state.redeliveries.set(sequence, deliveries - 1);
  }
}

/** Adds the sequences that are done with to `done`. */
export function applyAcked(
  state: DeliveryState,
  { delivery, sequence }: ConsumerOp,
  done: number[] | undefined,
): void {
  const coversEarlier = state.policy === 'all' || state.policy === 'flow_control';
  if (coversEarlier && sequence <= state.deliveredStream) {
    const onAcked = done && ((acked: number) => acked === sequence || done.push(acked));
    state.ackAll(sequence, Math.min(delivery, state.deliveredConsumer), onAcked);
  }
  state.ack(sequence);
  done?.push(sequence);
}

/** Nothing that is not delivered yet and lies before `next` is for this consumer. */
export function applySkip(state: DeliveryState, next: number): void {
  state.nextSequence = Math.max(state.nextSequence, next);
  state.deliveredStream = state.nextSequence - 1;
  // tnatsd 0.5 forgets what was given up below its floor.
  if (state.pending.count > 0 || state.redeliveries.size > 0) return;
  state.floorStream = state.deliveredStream;
}
