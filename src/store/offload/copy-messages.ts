import { checksumBytes } from '../file/record.ts';
import { recordLength, recordStart } from '../file/stub.ts';
import type { SequenceRange } from '../range-set.ts';
import { storeSizes } from '../sizes.ts';
import { StoredMsg } from '../stored-msg.ts';
import { ChunkWriter } from './chunk-writer.ts';
import type { OffloadContext } from './offload-context.ts';
import { PieceMeter } from './piece-meter.ts';
import { RecordRun } from './record-run.ts';

/** A block takes many requests. If each failure began it anew, it might never come back from an unreliable bucket. */
const failuresMax = 3;

/** Copies the whole messages that a range of the stream has, also those of stubs. Rejects if one cannot be read. */
export async function copyMessages(
  { store, signal }: OffloadContext,
  { first, last }: SequenceRange,
): Promise<RecordRun[]> {
  const runs: RecordRun[] = [];
  const writer = new ChunkWriter(storeSizes.objectSegmentBytes, (chunk) =>
    runs.push(new RecordRun(chunk)),
  );
  const meter = new PieceMeter();
  const msg = new StoredMsg();
  let failures = 0;
  for (let next = store.nextLive(first); next > 0 && next <= last; next = store.nextLive(next)) {
    const result = store.whole.read(next, msg);
    if (result === 'cold') {
      signal.throwIfAborted();
      await store.whole.warm(next).catch((error: unknown) => {
        if (++failures >= failuresMax) throw error;
      });
      continue;
    }
    if (result !== 'ok') throw new Error(`message ${next} is damaged on disk`);
    const length = recordLength(msg);
    const at = writer.copy(msg.buffer, recordStart(msg), length);
    writer.view.setFloat64(at + length - checksumBytes, 0);
    next++;
    failures = 0;
    if (meter.add(length)) await store.turns.next();
  }
  writer.flush();
  return runs;
}
