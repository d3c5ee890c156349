/** The leader of a history renews a small object, which shows others whose history it is and that it is still in use. */
import { countOf, textOf } from '../../base/foreign-json.ts';
import type { Bucket } from '../../s3/bucket.ts';
import { ownerKey } from './bucket-keys.ts';
import { getJson } from './small-objects.ts';

export interface HistoryOwner {
  /** For operators. It names the cluster, the host and the directory. */
  readonly name: string;
  /** By the wall clock of the owner, which S3 requires to be about right. */
  readonly renewedMs: number;
  /** If it is not renewed by then, the owner has stopped or cannot reach the bucket. */
  readonly overdueMs: number;
}

export interface OwnerObject extends HistoryOwner {
  readonly place: string;
  /** That of its lineage, which grows whenever the stream begins to run again. */
  readonly serial: number;
}

export async function readOwner(
  bucket: Pick<Bucket, 'get'>,
  history: string,
  signal: AbortSignal,
): Promise<OwnerObject | undefined> {
  const json = await getJson(bucket, ownerKey(history), signal);
  return (
    json && {
      name: textOf(json.name).slice(0, 300) || 'an unknown server',
      place: textOf(json.place),
      serial: countOf(json.serial),
      renewedMs: countOf(json.renewedMs),
      overdueMs: countOf(json.overdueMs),
    }
  );
}
