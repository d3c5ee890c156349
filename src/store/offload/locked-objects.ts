/**
 * Looks for an object that no configured key opens. A stream can have very many, but its key changes only a few times. So this asks for
 * a sample, and then for the objects between two whose keys differ.
 */
import type { Bucket, ListedObject } from '../../s3/bucket.ts';
import { describeFault, UnknownKeyError } from './bad-object.ts';
import { downloadTable } from './download.ts';

export const locked = Symbol('locked');
/** The secret that opens an object, which is empty without encryption. Undefined: the object is missing or damaged. */
export type ObjectSecret = string | typeof locked | undefined;

const sampleSize = 16;

/** Rejects in an outage. */
export async function secretOfObject(
  bucket: Pick<Bucket, 'get'>,
  object: ListedObject,
  secrets: readonly string[],
  signal: AbortSignal,
): Promise<ObjectSecret> {
  try {
    return (await downloadTable(bucket, object, secrets, signal)).secret;
  } catch (error) {
    if (describeFault(object.key, error) === undefined) throw error;
    return error instanceof UnknownKeyError ? locked : undefined;
  }
}

/** The objects are in the order of their messages. */
export async function findLocked<Item>(
  objects: readonly Item[],
  secretOf: (object: Item) => Promise<ObjectSecret>,
): Promise<Item | undefined> {
  const secrets = new Map<number, ObjectSecret>();
  const isLocked = async (index: number): Promise<boolean> => {
    if (!secrets.has(index)) secrets.set(index, await secretOf(objects[index]!));
    return secrets.get(index) === locked;
  };
  const between = async (low: number, high: number): Promise<Item | undefined> => {
    if (high - low < 2 || secrets.get(low) === secrets.get(high)) return undefined;
    const middle = (low + high) >>> 1;
    if (await isLocked(middle)) return objects[middle];
    return (await between(low, middle)) ?? between(middle, high);
  };
  const count = Math.min(sampleSize, objects.length);
  for (let i = 0, low = 0; i < count; i++) {
    const high = Math.round((i * (objects.length - 1)) / Math.max(1, count - 1));
    const found = (await isLocked(high)) ? objects[high] : await between(low, high);
    if (found !== undefined) return found;
    low = high;
  }
  return undefined;
}
