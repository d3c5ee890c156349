/**
 * Reads the messages of overlapping objects in the order of their sequences. A message counts if any object has it, because a replica
 * that uploaded without it may have lost it. All copies of a message are compared, and must be equal.
 */
import type { Range } from '../../../store/file/damage.ts';
import { sequenceAt, sizeAt } from '../../../store/file/record.ts';
import type { RecordRun } from '../../../store/offload/record-run.ts';
import { Fault, type SourceBucket } from '../source-bucket.ts';
import type { SourceObject } from '../source-objects.ts';
import { ObjectCursor, type Span } from './object-cursor.ts';

export interface FoundRecord {
  readonly object: SourceObject;
  readonly run: RecordRun;
  readonly at: number;
}

export interface MergedRange extends Readonly<Range> {
  /** By ascending sequence. */
  readonly records: readonly FoundRecord[];
  /** Of the objects that cover the range, and cannot be read there. */
  readonly faults: readonly Fault[];
  /** No object can be read there. */
  readonly isLost: boolean;
}

/** Each of them takes up to 8 MiB of memory while it is read. */
export const overlapsMax = 32;

/** `objects` are sorted by their first sequence. Ranges that no object covers are passed over. */
export async function* mergeObjects(
  bucket: SourceBucket,
  objects: readonly SourceObject[],
  wanted: Range,
): AsyncGenerator<MergedRange> {
  let cursors: ObjectCursor[] = [];
  let opened = 0;
  for (let first = wanted.first; first <= wanted.last;) {
    for (; opened < objects.length && objects[opened]!.first <= first; opened++)
      cursors.push(new ObjectCursor(bucket, objects[opened]!));
    cursors = cursors.filter(({ object }) => object.last >= first);
    if (cursors.length > overlapsMax)
      throw new Error(
        `more than ${overlapsMax} objects have sequence ${first}: leave some out with --exclude`,
      );
    const spans = await Promise.all(cursors.map((cursor) => cursor.spanAt(first)));
    const nextFirst = objects[opened]?.first ?? Number.POSITIVE_INFINITY;
    const last = Math.min(wanted.last, nextFirst - 1, ...spans.map((span) => span.last));
    if (spans.length > 0) yield mergeSpans(spans, { first, last });
    first = last + 1;
  }
}

function mergeSpans(spans: readonly Span[], { first, last }: Range): MergedRange {
  const found = new Map<number, FoundRecord>();
  for (const { object, content: run } of spans) {
    if (run instanceof Fault) continue;
    for (let at = 0; at < run.buffer.length; at += sizeAt(run.view, at)) {
      const sequence = sequenceAt(run.view, at);
      if (sequence < first || sequence > last) continue;
      const known = found.get(sequence);
      if (known === undefined) found.set(sequence, { object, run, at });
      else if (!bytesOf(known).equals(bytesOf({ object, run, at })))
        throw divergence(sequence, known.object, object);
    }
  }
  const records = [...found].sort(([a], [b]) => a - b).map(([, record]) => record);
  const faults = spans.map(({ content }) => content).filter((one) => one instanceof Fault);
  return { first, last, records, faults, isLost: faults.length === spans.length };
}

const bytesOf = ({ run, at }: FoundRecord): Buffer =>
  run.buffer.subarray(at, at + sizeAt(run.view, at));

function divergence(sequence: number, one: SourceObject, other: SourceObject): Error {
  const earlier =
    sequence > 1 ? `, or restore the messages before it with --until ${sequence - 1}` : '';
  return new Error(
    `the objects ${one.key} and ${other.key} have different messages with sequence ${sequence}\n` +
      'Two copies of the store have written to the bucket, and later objects may belong to either. ' +
      `Leave out all objects of one copy with --exclude${earlier}.`,
  );
}
