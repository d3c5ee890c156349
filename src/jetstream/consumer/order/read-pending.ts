/** Keys are not stored: a leader that begins reads the message of each pending entry. */

import { sleep } from '../../../platform/waits.ts';
import { turnsOfAccount } from '../../../platform/work-turns.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { headsOf } from '../../../store/stream-store.ts';
import { isAheadOfReplica } from '../consumer-cluster.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import { livePending } from '../state/recovered-state.ts';

type ConsumerView = Pick<ConsumerContext, 'host' | 'stream' | 'state' | 'changed'>;

export interface PendingReader {
  /** The reading is to stop. */
  readonly isClosed: boolean;
  onPending(msg: StoredMsg): void;
}

/** The number of messages that are read before yielding to the event loop. */
const pieceMsgs = 1024;
export const readAgainMs = 100;

/**
 * Reads in the order of sequences. Waits for the disk and for a replica that is behind. Messages that are gone stop being
 * pending.
 */
export async function readPending(consumer: ConsumerView, reader: PendingReader): Promise<void> {
  const { timers } = consumer.host;
  const pause = (): Promise<void> => sleep(timers, readAgainMs);
  const sequences = livePending(consumer.state);
  const msg = new StoredMsg();
  for (let at = 0; at < sequences.length && !reader.isClosed;) {
    const sequence = sequences[at]!;
    const { state, stream } = consumer;
    const read =
      state.pending.find(sequence) < 0 ? 'finished' : headsOf(stream.store).read(sequence, msg);
    if (read === 'cold') await headsOf(stream.store).warm(sequence).catch(pause);
    else if (read === 'none' && isAheadOfReplica(stream, sequence)) await pause();
    else {
      if (read === 'ok') reader.onPending(msg);
      else if (state.remove(sequence) > 0) consumer.changed();
      if (++at % pieceMsgs === 0) await turnsOfAccount(stream.account).next();
    }
  }
}
