/** The counters that the plots of streams and consumers are made from. Nothing here reads the disk. */
import type { Consumer } from '../../jetstream/consumer/consumer.ts';
import type { MonitorContext } from '../context.ts';
import type { Reading } from './trails.ts';

export function* readingsOf(context: Pick<MonitorContext, 'jetstream'>): Generator<Reading> {
  for (const { streams } of context.jetstream?.()?.accounts.values() ?? []) {
    for (const stream of streams.values()) {
      let largest = 0;
      for (const consumer of stream.consumers.listed()) {
        const { deliveredConsumer: count, sentCount: unacked } = consumer.state;
        const lag = lagOf(consumer);
        largest = Math.max(largest, lag);
        yield { asset: consumer, count, lag, unacked };
      }
      yield { asset: stream, count: stream.store.state().lastSequence, lag: largest, unacked: 0 };
    }
  }
}

/** NaN where a follower would have to search the store. */
function lagOf({ stream, state, settings, config, count, isLeader }: Consumer): number {
  const { msgs, lastSequence, numDeleted } = stream.store.state();
  const next = Math.max(state.nextSequence, state.deliveredStream + 1);
  const most = Math.max(0, Math.min(msgs, lastSequence - next + 1));
  if (isLeader) return Math.min(most, count.reported) + state.pending.unsent;
  const getsAll = settings.filters.length === 0 && config.deliver_policy !== 'last_per_subject';
  return most === 0 || (getsAll && numDeleted === 0) ? most + state.pending.unsent : Number.NaN;
}
