/** Downloads a whole object, and compares it with the stream. */
import { sequenceAt, sizeAt } from '../file/record.ts';
import { isMessageOf, stubOf } from '../file/stub.ts';
import { RangeSet } from '../range-set.ts';
import { StoredMsg } from '../stored-msg.ts';
import { describeFault } from './bad-object.ts';
import { isEqual } from './conversions.ts';
import { downloadTable } from './download.ts';
import type { StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';
import type { RecordRun } from './record-run.ts';

export interface Inspection {
  /** The messages that could be read. */
  readonly contents: RangeSet;
  /** Those of them that the stream has too, whole or as stubs. */
  readonly equal: RangeSet;
  /** The stream has another message under one of their sequences. */
  differs: boolean;
  /** Why the object, or a part of it, cannot be read. */
  fault: Error | undefined;
}

const segmentsPerRequest = 32;

/** Rejects if the bucket or the disk fails. A missing or damaged object is no failure. */
export async function inspectObject(
  context: OffloadContext,
  object: StreamObject,
): Promise<Inspection> {
  const { host, store, signal } = context;
  const found: Inspection = {
    contents: new RangeSet(),
    equal: new RangeSet(),
    differs: false,
    fault: undefined,
  };
  const noteFault = (error: Error): undefined => {
    if (describeFault(object.key, error) === undefined) throw error;
    found.fault ??= error;
  };
  const table = await downloadTable(context, object).catch(noteFault);
  for (let first = 0; table !== undefined && first < table.count; first += segmentsPerRequest) {
    const end = Math.min(table.count, first + segmentsPerRequest);
    const bytes = await host.bucket
      .get(object.key, table.rangeOf(first, end), signal)
      .catch(noteFault);
    for (let index = first; bytes !== undefined && index < end; index++) {
      await store.core.turns
        .next()
        .then(() => compare(context, table.decodeSegment(index, bytes, first), found))
        .catch(noteFault);
    }
  }
  return found;
}

async function compare(
  { store: { heads }, signal }: OffloadContext,
  run: RecordRun,
  found: Inspection,
): Promise<void> {
  const msg = new StoredMsg();
  for (let at = 0; at < run.buffer.length; at += sizeAt(run.view, at)) {
    const sequence = sequenceAt(run.view, at);
    found.contents.add(sequence);
    let result = heads.read(sequence, msg);
    for (; result === 'cold'; result = heads.read(sequence, msg)) {
      signal.throwIfAborted();
      await heads.warm(sequence);
    }
    if (result !== 'ok') continue;
    if (msg.isStub ? isMessageOf(stubOf(msg), run, at) : isEqual(msg, run, at))
      found.equal.add(sequence);
    else found.differs = true;
  }
}
