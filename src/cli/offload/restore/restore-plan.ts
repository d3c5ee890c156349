/** Decides what to copy. It reads the table of every object, so that a wrong key or a missing range is found before the copying begins. */
import { mapConcurrently } from '../../../base/concurrently.ts';
import { counted, digits } from '../../../monitor/findings/wording.ts';
import type { Range } from '../../../store/file/damage.ts';
import type { CommandHost } from '../command-host.ts';
import { type Description, newestDescription, unfinishedText } from '../description.ts';
import { Fault, orFault, type SourceBucket } from '../source-bucket.ts';
import { gapsIn, gapsText, lastOf, rangesText, type SourceObject } from '../source-objects.ts';
import type { RestoreContext, RestoreRequest } from './restore-context.ts';

export interface RestorePlan extends Readonly<Range> {
  /** By their first sequence. */
  readonly objects: readonly SourceObject[];
  /** No later sequence of the range has a message. */
  readonly lastMessage: number;
  readonly gaps: readonly Range[];
  readonly description: Description;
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
  const listed = withoutExcluded(await bucket.list(request.id), request);
  const last = Math.min(lastOf(listed), request.until ?? Number.POSITIVE_INFINITY);
  const objects = listed.filter(({ first }) => first <= last);
  if (objects.length === 0) throw new Error(nothingText(request, listed));
  const ends = await readLastMessages(host, bucket, objects);
  const gaps = gapsIn(objects, last);
  if (!request.skipsDamaged) refuseUnreadable(objects, ends, last);
  const readable = objects.filter((_, i) => !(ends[i] instanceof Fault));
  const description = await newestDescription(
    bucket,
    readable.length > 0 ? readable : objects,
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
      `${gapsText(gaps)}\nThat is normal if these messages were deleted, as in a key-value store. Otherwise objects are lost. To restore the rest, use --allow-gaps.`,
    );
  const newest = ends.reduce<number>((a, b) => (b instanceof Fault ? a : Math.max(a, b)), 0);
  const lastMessage = Math.min(last, newest);
  return { objects, first: objects[0]!.first, last, lastMessage, gaps, description };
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
  return oldest === undefined
    ? `the bucket has no objects with the id ${id}: "offload list" shows the ids`
    : `the stream begins at sequence ${oldest.first}, which is after ${until}`;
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
