/** What the listing alone says about the objects of a stream. */
import { counted, digits } from '../../monitor/findings/wording.ts';
import type { ListedObject } from '../../s3/bucket.ts';
import type { Range } from '../../store/file/damage.ts';
import { rangeOfKey } from '../../store/offload/bucket-keys.ts';

export interface SourceObject extends ListedObject, Readonly<Range> {}

const shownRangesMax = 10;

/** The objects with messages in one folder, by their first sequence. */
export function objectsOf(listed: readonly ListedObject[]): SourceObject[] {
  const objects = listed.flatMap(({ key, size }) => {
    const range = rangeOfKey(key);
    return range === undefined ? [] : { key, size, first: range.first, last: range.last };
  });
  // The sequences in a key are padded with zeros.
  return objects.sort((a, b) => (a.key < b.key ? -1 : 1));
}

export const lastOf = (objects: readonly Range[]): number =>
  objects.reduce((highest, { last }) => Math.max(highest, last), 0);

export const sizeOf = (objects: readonly SourceObject[]): number =>
  objects.reduce((sum, { size }) => sum + size, 0);

/** The ranges up to `last` that none of these covers, from the first one on. They are sorted by their first sequence. */
export function gapsIn(ranges: readonly Range[], last = lastOf(ranges)): Range[] {
  const gaps: Range[] = [];
  let next = ranges[0]?.first ?? last + 1;
  for (const range of ranges) {
    if (range.first > next) gaps.push({ first: next, last: range.first - 1 });
    next = Math.max(next, range.last + 1);
  }
  return next > last ? gaps : [...gaps, { first: next, last }];
}

export function rangesText(ranges: readonly Range[]): string {
  const shown = ranges
    .slice(0, shownRangesMax)
    .map(({ first, last }) => (first === last ? `${first}` : `${first} to ${last}`));
  const more = ranges.length - shown.length;
  return shown.join(', ') + (more > 0 ? ` and ${digits(more)} more` : '');
}

export const gapsText = (gaps: readonly Range[]): string =>
  `no object has the sequences ${rangesText(gaps)} (${counted(gaps.length, 'gap')})`;
