/** Reads parts of an object from the bucket, past the cache. Downloads reject with a BucketError or a BadObjectError. */
import { freeMemory } from '../../base/free-memory.ts';
import type { Bucket, ListedObject } from '../../s3/bucket.ts';
import { describeFault } from './bad-object.ts';
import { endOf, ObjectTable } from './object-format.ts';

export const secretsOf = (rules: {
  readonly key: string;
  readonly oldKeys: readonly string[];
}): string[] => [rules.key, ...rules.oldKeys];

export async function downloadTable(
  bucket: Pick<Bucket, 'get'>,
  { key, size }: ListedObject,
  secrets: readonly string[],
  signal: AbortSignal,
): Promise<ObjectTable> {
  return ObjectTable.decode(key, await bucket.get(key, endOf(size), signal), secrets);
}

const comparedBytes = 4 << 20;

/** Whether the bucket returns these bytes. Rejects in an outage. */
export async function isStoredAs(
  bucket: Pick<Bucket, 'get'>,
  key: string,
  body: Buffer,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    for (let offset = 0; offset < body.length; offset += comparedBytes) {
      const piece = body.subarray(offset, offset + comparedBytes);
      const stored = await bucket.get(key, { offset, length: piece.length }, signal);
      if (!piece.equals(stored)) return false;
      freeMemory(stored);
    }
    return true;
  } catch (error) {
    if (describeFault(key, error) === undefined) throw error;
    return false;
  }
}
