/** Reads parts of an object from the bucket, past the cache. Downloads reject with a BucketError or a BadObjectError. */
import { describeFault } from './bad-object.ts';
import { endOf, ObjectTable } from './object-format.ts';
import type { StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';
import { PieceMeter } from './piece-meter.ts';
import type { RecordRun } from './record-run.ts';

export async function downloadTable(
  { host, signal }: OffloadContext,
  { key, size }: StreamObject,
): Promise<ObjectTable> {
  const end = await host.bucket.get(key, endOf(size), signal);
  return ObjectTable.decode(key, end, [host.rules.key, ...host.rules.oldKeys]);
}

/** Gets the segments from `first` to before `end` with one request. */
export async function downloadSegments(
  { host, signal, store }: OffloadContext,
  { object, table }: { readonly object: StreamObject; readonly table: ObjectTable },
  [first, end]: readonly [number, number],
  onSegment: (run: RecordRun, index: number) => void,
): Promise<void> {
  const bytes = await host.bucket.get(object.key, table.rangeOf(first, end), signal);
  const meter = new PieceMeter();
  // Many responses may arrive in one turn.
  for (let index = first, mustWait = true; index < end; index++) {
    if (mustWait) await store.core.turns.next();
    const run = table.decodeSegment(index, bytes, first);
    onSegment(run, index);
    mustWait = meter.add(run.memoryBytes);
  }
}

const comparedBytes = 8 << 20;

/** Whether the bucket returns these bytes. Rejects in an outage. */
export async function isStoredAs(
  { host, signal }: OffloadContext,
  key: string,
  body: Buffer,
): Promise<boolean> {
  try {
    for (let offset = 0; offset < body.length; offset += comparedBytes) {
      const piece = body.subarray(offset, offset + comparedBytes);
      if (!piece.equals(await host.bucket.get(key, { offset, length: piece.length }, signal)))
        return false;
    }
    return true;
  } catch (error) {
    if (describeFault(key, error) === undefined) throw error;
    return false;
  }
}
