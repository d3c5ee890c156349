import { type Json, parseObject } from '../../base/foreign-json.ts';
import type { Bucket } from '../../s3/bucket.ts';
import { BucketError } from '../../s3/bucket-error.ts';

const bytesMax = 128 << 10;

/** Resolves with undefined if the object is missing, and with no members if it is not JSON. Rejects with any other error of the bucket. */
export async function getJson(
  bucket: Pick<Bucket, 'get'>,
  key: string,
  signal: AbortSignal,
): Promise<Json | undefined> {
  try {
    return parseObject((await bucket.get(key, { bytesMax }, signal)).toString()) ?? {};
  } catch (error) {
    if (error instanceof BucketError && error.kind === 'missing') return undefined;
    throw error;
  }
}

export function putJson(
  bucket: Pick<Bucket, 'put'>,
  key: string,
  json: object,
  signal: AbortSignal,
): Promise<void> {
  return bucket.put(key, Buffer.from(JSON.stringify(json)), signal);
}
