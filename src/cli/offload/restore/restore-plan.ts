/** Decides what to copy. It reads the table of every object, so that a wrong key or a missing range is found before the copying begins. */

import { mapConcurrently } from '../../../base/concurrently.ts';
import { counted, digits } from '../../../monitor/findings/wording.ts';
import type { Range } from '../../../store/file/damage.ts';
import type { HistoryRecord } from '../../../store/offload/record-format.ts';
import { RangeSet } from '../../../store/range-set.ts';
import type { CommandHost } from '../command-host.ts';
import {
  type Description,
  decodeDescription,
  newestDescription,
  unfinishedText,
} from '../description.ts';
import { Fault, orFault, type SourceBucket } from '../source-bucket.ts';
import { readHistory, type SourceHistory, unexplainedGaps } from '../source-history.ts';
import { gapsIn, gapsText, lastOf, rangesText, type SourceObject } from '../source-objects.ts';
import type { RestoreContext, RestoreRequest } from './restore-context.ts';

export interface RestorePlan extends Readonly<Range> {
  /** By their first sequence. */
  readonly objects: readonly SourceObject[];
  /** No later sequence of the range has a message. */
  readonly lastMessage: number;
  readonly gaps: readonly Range[];
  readonly description: Description;
  /** Undefined: the bucket does not say what was removed, or that is ignored. */
  readonly record: HistoryRecord | undefined;
  /** These messages are left out. */
  readonly removed: RangeSet;
}

const readTogether = 8;
/** So many objects are tried for a description. */
const triesMax = 100;

export const damageAdvice =
  'Add a missing key to old_keys, or put back an earlier version of the object. To restore the rest, use --skip-damaged.';

/** Rejects with what the operator has to decide or repair. */
export async function planRestore(
  { host, request }: RestoreContext,
  bucket: SourceBucket,
): Promise<RestorePlan> {
  host.showProgress('Listing the objects');
  const history = await readHistory(bucket, request.id);
  if (history.fault !== undefined && history.objects.length === 0)
    throw new Error(history.fault.text);
  const record = usableRecord(history, request);
  const removed = record === undefined ? new RangeSet() : history.removed;
  const listed = withoutExcluded(history.objects, request);
  const until = request.until ?? Number.POSITIVE_INFINITY;
  // The sequences of removed messages at the end are not used again.
  const end = lastOf(listed);
  const last = Math.min(removed.has(end + 1) ? removed.next(end + 1)!.last : end, until);
  const objects = listed.filter((one) => one.first <= last && !removed.hasAll([one]));
  if (objects.length === 0 && record?.messages === 0 && record.last <= until)
    return planEmpty(record);
  if (objects.length === 0) throw new Error(nothingText(request, listed));
  const ends = await readLastMessages(host, bucket, objects);
  const gaps = unexplainedGaps(
    history,
    objects,
    Math.min(Math.max(last, history.record?.uploaded ?? 0), until),
  );
  if (!request.skipsDamaged) refuseUnreadable(objects, ends, last);
  if (history.fault !== undefined && !request.skipsDamaged)
    throw new Error(
      `the record of what was removed cannot be read: ${history.fault.text}\n${damageAdvice}`,
    );
  const readable = objects.filter((_, i) => !(ends[i] instanceof Fault));
  const description = await newestDescription(
    bucket,
    readable.length > 0 ? readable : objects,
    request.until === undefined ? history.record : undefined,
    triesMax,
  );
  if (description instanceof Fault)
    throw new Error(`the configuration of the stream cannot be read: ${description.text}`);
  const unfinished = request.until === undefined && unfinishedText(description, last);
  if (unfinished)
    throw new Error(
      `${request.id} is incomplete: ${unfinished}\nRestore that id instead. To restore only this part, use --until ${last}.`,
    );
  if (gaps.length > 0 && !request.allowsGaps)
    throw new Error(
      `${gapsText(gaps)}\nNothing says that these messages were removed. Objects are lost, unless the stream never had them, as a filtered mirror, or removed them before it kept a record. To restore the rest, use --allow-gaps.`,
    );
  const newest = ends.reduce<number>((a, b) => (b instanceof Fault ? a : Math.max(a, b)), 0);
  const lastMessage = Math.min(
    last,
    removed.has(newest) ? removed.next(newest)!.first - 1 : newest,
  );
  return {
    objects,
    first: objects[0]!.first,
    last,
    lastMessage,
    gaps,
    description,
    record,
    removed,
  };
}

function planEmpty(record: HistoryRecord): RestorePlan {
  const { last, removed } = record;
  const description = decodeDescription(Buffer.from(record.description));
  return {
    objects: [],
    first: last + 1,
    last,
    lastMessage: 0,
    gaps: [],
    description,
    record,
    removed,
  };
}

/** A record of a later time than `--until` has removals that had not happened yet, such as those of the values that keys had then. */
function usableRecord(
  { record }: SourceHistory,
  { until, includesRemoved }: RestoreRequest,
): HistoryRecord | undefined {
  if (record === undefined || includesRemoved) return undefined;
  const { config } = decodeDescription(Buffer.from(record.description));
  const replaces = config.max_msgs_per_subject > 0n || config.allow_rollup_hdrs;
  return replaces && (until ?? record.last) < record.last ? undefined : record;
}

function withoutExcluded(objects: SourceObject[], { excluded }: RestoreRequest): SourceObject[] {
  const nameOf = (key: string): string => key.slice(key.lastIndexOf('/') + 1);
  const names = new Set(excluded.map(nameOf));
  const kept = objects.filter(({ key }) => !names.delete(nameOf(key)));
  const [unknown] = names;
  if (unknown !== undefined) throw new Error(`--exclude: the stream has no object "${unknown}"`);
  return kept;
}

function nothingText({ id, until }: RestoreRequest, [oldest]: readonly SourceObject[]): string {
  if (oldest === undefined)
    return `the bucket has no objects with the id ${id}: "offload list" shows the ids`;
  return oldest.first > (until ?? oldest.first)
    ? `the stream begins at sequence ${oldest.first}, which is after ${until}`
    : 'all messages of these objects were removed: to restore them anyway, use --include-removed';
}

/** The sequence of the last message of each object, or why its table cannot be read. */
export function readLastMessages(
  host: CommandHost,
  bucket: SourceBucket,
  objects: readonly SourceObject[],
): Promise<(number | Fault)[]> {
  let begun = 0;
  return mapConcurrently(objects, readTogether, (object) => {
    host.showProgress(`Opening object ${digits(++begun)} of ${digits(objects.length)}`);
    return orFault(object, async () => {
      const table = await bucket.tableOf(object);
      return table.lastOf(table.count - 1);
    });
  });
}

/** An object that cannot be read is no obstacle if others cover its range. */
function refuseUnreadable(
  objects: readonly SourceObject[],
  ends: readonly (number | Fault)[],
  last: number,
): void {
  const before = { first: 0, last: objects[0]!.first - 1 };
  const gaps = gapsIn([before, ...objects.filter((_, i) => !(ends[i] instanceof Fault))], last);
  const needed = objects.flatMap((object, i) => {
    const fault = ends[i];
    if (!(fault instanceof Fault)) return [];
    const gap = gaps.find(({ first, last }) => first <= object.last && object.first <= last);
    return gap === undefined ? [] : { object, fault, gap };
  });
  if (needed[0] === undefined) return;
  const { object, fault, gap } = needed[0];
  const lost = { first: Math.max(gap.first, object.first), last: Math.min(gap.last, object.last) };
  const others = needed.length - 1;
  const more = others === 0 ? '' : `, and ${counted(others, 'other object')} cannot be read either`;
  throw new Error(`${unreadableText(lost, fault)}${more}\n${damageAdvice}`);
}

export const unreadableText = (range: Range, { text }: Fault): string =>
  `the sequences ${rangesText([range])} cannot be read: ${text}`;
