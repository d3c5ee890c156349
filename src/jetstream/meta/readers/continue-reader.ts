/**
 * How a reader goes on where another server has left it, and how its client learns that messages may have been lost on the way.
 *
 * After a crash the client may be ahead of the known position, or behind it. An ordered client notices both from the consumer sequence
 * of its next message, and starts again. But there may be no next message for a long time, and only some clients look at the sequence
 * in a heartbeat. So if nothing is pending, the last message is sent again with a sequence that no client expects.
 */
import type { Consumer } from '../../consumer/consumer.ts';
import { lastMatch } from '../../consumer/state/start-position.ts';
import { rebuildSkipList } from '../../replication/consumer/resume-skip-list.ts';
import type { Position } from './reader-entry.ts';

/** More than a client can be ahead by messages that were removed since. */
const sequenceGap = 1_000_000;

export async function continueAt(consumer: Consumer, position: Position): Promise<void> {
  const { state } = consumer;
  consumer.startAt({ sequence: position.nextSequence, skipList: null, resume: 0 });
  state.deliveredStream = state.floorStream = position.deliveredStream;
  state.deliveredConsumer = state.floorConsumer = position.deliveredConsumer;
  await rebuildSkipList(consumer, position.listThrough);
}

/** For an ordered reader that is held. Returns whether its last message is going to be sent again. */
export async function revealLoss({ state, count, stream, settings }: Consumer): Promise<boolean> {
  if (state.deliveredConsumer === 0 || count.reported > 0) return false;
  const last = await lastMatch(stream.store, settings.filters);
  if (last === 0 || last >= state.nextSequence) return false;
  state.nextSequence = last;
  state.deliveredConsumer += sequenceGap;
  count.value++;
  return true;
}
