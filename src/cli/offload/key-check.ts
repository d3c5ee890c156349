/** The last step of `tnatsd offload check`: whether `key` and `old_keys` open the objects that the bucket has. */
import { FewAtATime } from '../../base/few-at-a-time.ts';
import type { Bucket, ListedObject } from '../../s3/bucket.ts';
import { rangeOfKey } from '../../store/offload/bucket-keys.ts';
import { findLocked, secretOfObject } from '../../store/offload/locked-objects.ts';
import { objectsOf } from './source-objects.ts';

const historiesAtOnce = 16;

/** Adds one object to `found` for each history that has objects which no secret opens. Resolves with the number of histories. */
export async function findLockedHistories(
  bucket: Bucket,
  secrets: readonly string[],
  found: ListedObject[],
  signal: AbortSignal,
): Promise<number> {
  const histories = new Map<string, ListedObject[]>();
  for (const object of await bucket.list('', signal)) {
    if (rangeOfKey(object.key) === undefined) continue;
    const id = idOf(object);
    if (!histories.has(id)) histories.set(id, []);
    histories.get(id)!.push(object);
  }
  const few = new FewAtATime(historiesAtOnce);
  const search = async (listed: ListedObject[]): Promise<void> => {
    const object = await findLocked(objectsOf(listed), (one) =>
      secretOfObject(bucket, one, secrets, signal),
    );
    if (object !== undefined) found.push(object);
  };
  await Promise.all([...histories.values()].map((listed) => few.run(() => search(listed))));
  return histories.size;
}

export const idOf = ({ key }: ListedObject): string => key.slice(0, key.indexOf('/'));
