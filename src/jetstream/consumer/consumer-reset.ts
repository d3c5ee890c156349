/** A consumer begins anew (CONSUMER.RESET): from its ack floor, or where its deliver policy allows. */
import { LeadershipLost } from '../errors/leadership-lost.ts';
import type { Consumer } from './consumer.ts';
import { DeliveryState } from './state/delivery-state.ts';
import { sequenceFromTime } from './state/start-position.ts';

/**
 * Delivers anew from a sequence; 0: from the ack floor. Returns where it begins. Throws an Error whose
 * message is nats-server's reason when the deliver policy does not allow it. The consumer begins anew once that is
 * durable; when the disk fails it goes on as before.
 */
export async function resetConsumer(consumer: Consumer, sequence: bigint): Promise<bigint> {
  if (sequence !== 0n) await check(consumer, sequence);
  if (consumer.closed) throw new Error('consumer closed');
  if (!consumer.decides) throw new LeadershipLost();
  const release = consumer.hold();
  try {
    const start = sequence || BigInt(Math.max(1, consumer.state.resetFloor + 1));
    const first = Math.min(Number(start), Number.MAX_SAFE_INTEGER);
    const begin = (): void => {
      consumer.state.start(first);
      consumer.groupFloor = 0;
      consumer.askedStart = start;
      consumer.finder.restart();
      consumer.lastDeliveredMs = 0;
      consumer.lastAckedMs = 0;
    };
    await whenWritten(consumer, first, begin);
    await followUp(consumer).catch((error) => consumer.complain(error));
    return start;
  } finally {
    release();
  }
}

/** What is written is where the consumer will begin; it does so in the moment when that is durable. */
async function whenWritten(consumer: Consumer, first: number, begin: () => void): Promise<void> {
  if (consumer.store === undefined || consumer.leadership !== undefined) {
    begin();
    await consumer.leadership?.settled();
    return;
  }
  const next = new DeliveryState(consumer.state.policy);
  next.start(first);
  consumer.nextState = next;
  await consumer.store.flush((error) => {
    consumer.nextState = undefined;
    if (error === undefined) begin();
  });
}

async function followUp(consumer: Consumer): Promise<void> {
  await consumer.retention.onReset(consumer);
  await consumer.count.recount();
}

async function check({ config, stream }: Consumer, sequence: bigint): Promise<void> {
  switch (config.deliver_policy) {
    case 'all':
      return;
    case 'by_start_sequence':
      if (sequence < (config.opt_start_seq ?? 0n)) throw new Error('below start seq');
      return;
    case 'by_start_time': {
      const start = await sequenceFromTime(stream.store, config.opt_start_time);
      if (sequence < start) throw new Error('below start time');
      return;
    }
    default:
      throw new Error('not allowed');
  }
}
