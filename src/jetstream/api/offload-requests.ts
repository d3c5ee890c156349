/**
 * Requests about the bucket of an offloaded stream. They are further members of requests that nats-server has, so the permissions,
 * imports and domains of those subjects apply.
 */
import { errorText } from '../../base/error-text.ts';
import type { StreamOffload } from '../../store/offload/stream-offload.ts';
import type { SequenceRange } from '../../store/range-set.ts';
import { apiError } from '../errors/error-table.ts';
import type { Stream } from '../local/stream.ts';

/** A request waits this long for the uploads. The client repeats it until they are done. */
const uploadWaitMs = 500;
const removalsPerBatch = 1000;

function offloadOf({ offload }: Stream): StreamOffload {
  if (offload?.running === undefined) throw new Error('this server does not offload the stream');
  return offload.running;
}

/** STREAM.SNAPSHOT with `{"tnatsd_upload_through":n}` responds with `{"uploaded":true}` when the bucket has all messages up to there. */
export async function uploadThrough(
  stream: Stream,
  through: number,
): Promise<{ uploaded: boolean; history: string | undefined }> {
  try {
    const uploaded = await offloadOf(stream).flushes.wait(through, uploadWaitMs);
    return { uploaded, history: stream.offload?.lineage.history };
  } catch (error) {
    throw apiError('JSStreamSnapshot', errorText(error));
  }
}

/** Describes a stub that no object matches. Undefined: there is none. Rejects if the bucket cannot say. */
export async function findMissing(stream: Stream): Promise<string | undefined> {
  return stream.offload?.mayHaveStubs === true ? offloadOf(stream).findMissing() : undefined;
}

/**
 * STREAM.MSG.DELETE with `{"tnatsd_give_up":[first,last]}` accepts a loss in that range. It removes the messages that no object has,
 * and lets sweeps delete the objects whose messages the stream does not have. No message that can be read is removed, so key-value
 * stores allow it too.
 */
export async function giveUp(
  stream: Stream,
  bounds: readonly bigint[],
): Promise<{ success: true; messages: number; objects: number }> {
  const [first = 0, last = 0] = bounds.map(Number);
  try {
    if (bounds.length !== 2 || first < 1 || last < first)
      throw new Error('tnatsd_give_up takes a first and a last sequence');
    const messages = await removeUnreadable(stream, { first, last });
    return { success: true, messages, objects: offloadOf(stream).release({ first, last }) };
  } catch (error) {
    throw apiError('JSStreamMsgDeleteFailed', errorText(error));
  }
}

async function removeUnreadable(stream: Stream, range: SequenceRange): Promise<number> {
  const { sealed, deny_delete, deny_purge } = stream.config;
  const { missing } = offloadOf(stream);
  let removed = 0;
  // The first unreadable message of an object stands for the others.
  let askedThrough = 0;
  for await (const sequence of missing.unreadableIn(range)) {
    if (sequence > askedThrough) {
      if (await stream.offload?.reads.isReadableElsewhere(sequence))
        throw new Error(
          `another replica can read message ${sequence}, so it is not lost: check the offload block of ${stream.host.serverName}`,
        );
      askedThrough = missing.rangeAround(sequence).last;
    }
    if (sealed || (deny_delete && deny_purge)) throw new Error('message delete not permitted');
    if (stream.closed || !stream.leads)
      throw new Error('the leader has changed: repeat the request');
    if (stream.store.stageRemove(sequence, 'delete') && ++removed % removalsPerBatch === 0)
      await stream.store.settled();
  }
  await stream.store.settled();
  return removed;
}
