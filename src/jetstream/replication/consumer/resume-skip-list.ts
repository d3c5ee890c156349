/** A new leader of a `last_per_subject` consumer goes on with the last messages that the old one has not delivered. */
import { firstAtLeast } from '../../../base/first-at-least.ts';
import { rfc3339 } from '../../../base/rfc3339.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { sequenceFromTime } from '../../consumer/state/start-position.ts';

/**
 * `through` is the end of the list that this member made when it opened the consumer. That may have been long after the creation,
 * and every message since the creation has to be delivered. So the list is made again, for the earlier of the two moments.
 * `through` is infinite if the member's replica was behind then, and its list may have ended too early.
 */
export async function resumeSkipList(consumer: Consumer, through: number): Promise<void> {
  const { stream, state, createdNs } = consumer;
  if (through < state.nextSequence) return;
  const release = consumer.halt();
  try {
    const firstNew = await sequenceFromTime(stream.store, rfc3339(createdNs));
    if (consumer.state === state) await rebuildSkipList(consumer, Math.min(through, firstNew - 1));
  } finally {
    release();
  }
}

/** Makes the list for a known end. It must not stand for messages that this replica does not have yet. */
export async function rebuildSkipList(consumer: Consumer, through: number): Promise<void> {
  const { stream, settings, state } = consumer;
  if (through < state.nextSequence) return;
  const resume = Math.min(through, stream.store.state().lastSequence);
  if (resume < state.nextSequence) return;
  const lasts = await stream.store.multiLast(settings.filters, resume, 0);
  const skipList = lasts.subarray(firstAtLeast(lasts, state.nextSequence));
  if (consumer.state === state && skipList.length > 0)
    consumer.skipList.startAt({ sequence: state.nextSequence, skipList, resume });
}
