/** One history of a stream, as its folder and its records describe it. */
import type { ListedObject } from '../../s3/bucket.ts';
import { isOfLineage } from '../../store/lineage.ts';
import { type Folder, folderOf, stampOf } from '../../store/offload/bucket-keys.ts';
import type { HistoryRecord } from '../../store/offload/record-format.ts';
import { RangeSet, type SequenceRange } from '../../store/range-set.ts';
import { Fault, orFault, type SourceBucket } from './source-bucket.ts';
import { gapsIn, objectsOf, type SourceObject } from './source-objects.ts';

export interface SourceHistory {
  readonly folder: Folder;
  /** Its own objects and those that it has inherited, by their first sequence. */
  readonly objects: SourceObject[];
  /** The newest one. Version 0.8.0 writes none. */
  readonly record: HistoryRecord | undefined;
  /** Why a record cannot be read that may be newer. */
  readonly fault: Fault | undefined;
  /** The messages that a restore leaves out. */
  readonly removed: RangeSet;
}

type ListFolder = (id: string) => Promise<readonly ListedObject[]> | readonly ListedObject[];

export async function readHistory(
  bucket: SourceBucket,
  id: string,
  list: ListFolder = (one) => bucket.list(one),
): Promise<SourceHistory> {
  const listed = await list(id);
  const folder = folderOf(listed);
  const { record, fault, removed } = await readRecords(bucket, folder);
  const objects = objectsOf(listed).filter(({ key, last }) => {
    const stamp = stampOf(key);
    // The record cannot know of later epochs, or of the uploads of version 0.8.0.
    return (
      !record ||
      last > record.last ||
      stamp.token === undefined ||
      isOfLineage(record.lineage, stamp)
    );
  });
  for (const { history } of record?.lineage.ancestors ?? [])
    for (const object of objectsOf(await list(history)))
      if (isOfLineage(record!.lineage, stampOf(object.key))) objects.push(object);
  return { folder, objects: objects.sort((a, b) => a.first - b.first), record, fault, removed };
}

async function readRecords(
  bucket: SourceBucket,
  { records }: Folder,
): Promise<Pick<SourceHistory, 'record' | 'fault' | 'removed'>> {
  const read: (HistoryRecord & { readonly key: string })[] = [];
  let fault: Fault | undefined;
  for (const listed of records.toSorted((a, b) => b.last - a.last)) {
    const found = await orFault(listed, () => bucket.recordOf(listed));
    if (!(found instanceof Fault)) read.push({ ...found, key: listed.key });
    else if (listed.last >= (read[0]?.last ?? 0)) fault ??= found;
  }
  const [record] = read.sort((a, b) => b.last - a.last || b.writtenMs - a.writtenMs);
  const removed = new RangeSet();
  for (const one of read)
    if (record && isOfLineage(record.lineage, stampOf(one.key)))
      removed.addAll(record.replaced.missingOf(one.removed));
  return { record, fault, removed };
}

/** The sequences up to `last` that no object covers, although nothing says that they were removed. */
export function unexplainedGaps(
  { record, removed }: SourceHistory,
  objects: readonly SourceObject[],
  last: number,
): SequenceRange[] {
  const first = record?.first || (objects[0]?.first ?? 1);
  return [...removed.missingOf(gapsIn([{ first: 0, last: first - 1 }, ...objects], last))];
}
