/**
 * Hot: what an acknowledgement does: it changes the state at once, and is answered when it is durable. Budget: 2 µs,
 * no object for one that is not answered. Guarded by the bench rows of consumers with acks.
 */
import type { ConsumerDelta } from '../../store/consumer-store.ts';
import type { Consumer } from './consumer.ts';

const noPayload = Buffer.alloc(0);

export class Acknowledgements {
  private readonly consumer: Consumer;

  constructor(consumer: Consumer) {
    this.consumer = consumer;
  }

  /** One message is acknowledged; `reply` is answered once that is durable. */
  one(sequence: number, reply: string): void {
    this.consumer.state.ack(sequence);
    if (reply === '' && !this.consumer.retention.active) this.consumer.changed();
    else this.commit('ack', sequence, reply);
  }

  /** A message and all before it are acknowledged. */
  all(sequence: number, delivery: number, reply: string): void {
    const before: number[] = [];
    const { retention, leadership } = this.consumer;
    const removes = retention.active && leadership === undefined;
    const onAcked = removes ? (acked: number) => before.push(acked) : undefined;
    if (!this.consumer.state.ackAll(sequence, delivery, onAcked) || !removes) {
      if (reply === '') this.consumer.changed();
      else this.commit('ackAll', sequence, reply);
      return;
    }
    this.commit('ackAll', sequence, reply);
    for (const acked of before) if (acked !== sequence) retention.onAcked(acked);
  }

  /** Makes a change durable, answers then, and removes what nobody needs any more. */
  commit(kind: ConsumerDelta['kind'], sequence: number, reply: string): void {
    const { store, account, state, retention, leadership } = this.consumer;
    if (leadership !== undefined) {
      leadership.onDone(sequence, reply);
      return;
    }
    if (store === undefined) this.answerSoon(reply);
    else {
      const answer = (error?: Error): void => {
        if (error === undefined && reply !== '') account.publish(reply, noPayload);
      };
      const delta: ConsumerDelta = {
        kind,
        streamSequence: sequence,
        consumerSequence: kind === 'delivered' ? state.deliveredConsumer : state.floorConsumer,
        deliveries: 1,
        timeHi: 0,
        timeLo: 0,
      };
      store.commit(delta, answer);
    }
    if (retention.active) retention.onAcked(sequence);
  }

  /** Without a store nothing has to become durable. */
  private answerSoon(reply: string): void {
    if (reply === '') return;
    const { deliverer } = this.consumer.account.js.host;
    deliverer.afterwards(() => this.consumer.account.publish(reply, noPayload));
  }
}
