/** A consumer begins anew (CONSUMER.RESET): from its ack floor, or where its deliver policy allows. */

import { LeadershipLost } from '../errors/leadership-lost.ts';
import type { CommitLog } from './commit-log.ts';
import type { ConsumerContext } from './consumer-context.ts';
import { type StartPosition, sequenceFromTime } from './state/start-position.ts';

/**
 * Delivers anew from a sequence; 0: from the ack floor. Returns where it begins. Throws an Error whose
 * message is nats-server's reason when the deliver policy does not allow it. The consumer begins anew once that is
 * durable; when the disk fails it goes on as before.
 */
export async function resetConsumer(
  consumer: ConsumerContext,
  sequence: bigint,
  leaderLog: () => CommitLog | undefined,
): Promise<bigint> {
  if (sequence !== 0n) await check(consumer, sequence);
  if (consumer.closed) throw new Error('consumer closed');
  const log = leaderLog();
  if (log === undefined) throw new LeadershipLost();
  const release = consumer.halt();
  try {
    const start = sequence || BigInt(Math.max(1, consumer.state.resetFloor + 1));
    const first = Math.min(Number(start), Number.MAX_SAFE_INTEGER);
    const isBySubject = consumer.config.deliver_policy === 'last_per_subject';
    const position = isBySubject
      ? await positionFrom(consumer, first)
      : { sequence: first, skipList: null, resume: 0 };
    if (leaderLog() !== log) throw new LeadershipLost();
    const { order, deadLetters } = consumer.settings;
    const isCounted = order !== undefined || deadLetters !== undefined;
    const resets = consumer.state.resets + (isCounted ? 1 : 0);
    const begin = (): void => {
      consumer.firstValues?.end();
      consumer.state.start(first, resets);
      consumer.skipList.startAt(position);
      consumer.marks.onReset();
      consumer.marks.requestedStart = start;
    };
    await log.reset(first, resets, begin);
    await followUp(consumer).catch((error) => consumer.complain(error));
    return start;
  } finally {
    release();
  }
}

/** With last_per_subject, the last messages of the subjects come first again, as far as they lie from there on. */
async function positionFrom(
  { settings, stream }: ConsumerContext,
  sequence: number,
): Promise<StartPosition> {
  const resume = stream.store.state().lastSequence;
  const lasts = await stream.store.multiLast(settings.filters, Math.max(1, resume), 0);
  const left = lasts.filter((one) => one >= sequence);
  return { sequence, skipList: left.length > 0 ? left : null, resume };
}

async function followUp(consumer: ConsumerContext): Promise<void> {
  await consumer.retention.onReset(consumer);
  await consumer.count.recount();
}

async function check({ config, stream }: ConsumerContext, sequence: bigint): Promise<void> {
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
