/** Downloads a whole object, and compares it with the stream. */
import { sequenceAt, sizeAt } from '../file/record.ts';
import { stubOf } from '../file/stub.ts';
import { RangeSet } from '../range-set.ts';
import { StoredMsg } from '../stored-msg.ts';
import { BadObjectError, describeFault } from './bad-object.ts';
import { isEqual } from './conversions.ts';
import { downloadTable, secretsOf } from './download.ts';
import type { StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';
import { RecordRun } from './record-run.ts';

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
  const table = await downloadTable(host.bucket, object, secretsOf(host.rules), signal).catch(
    noteFault,
  );
  for (let first = 0; table !== undefined && first < table.count; first += segmentsPerRequest) {
    const end = Math.min(table.count, first + segmentsPerRequest);
    const runs = await host.jobs.download(table.spanOf(first, end), signal).catch(noteFault);
    for (const checked of runs ?? []) {
      await store.turns.next();
      if (typeof checked === 'string') noteFault(new BadObjectError(checked));
      else await compare(context, RecordRun.from(checked), found);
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
    if (msg.isStub ? run.findMessageOf(stubOf(msg)) >= 0 : isEqual(msg, run, at))
      found.equal.add(sequence);
    else found.differs = true;
  }
  run.free();
}
