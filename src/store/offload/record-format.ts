/**
 * A record tells a restore, and the other replicas, what a history has removed. It never changes; a newer one replaces it.
 *
 *     TNR1  content
 *
 * The content is sealed like a part of an object (object-seal.ts). It has JSON with its length in front, and then the sets `removed`
 * and `replaced` (store/range-set.ts).
 */
import { countOf, parseObject, textOf } from '../../base/foreign-json.ts';
import type { Bucket, ListedObject } from '../../s3/bucket.ts';
import { ByteReader } from '../format/byte-reader.ts';
import { ByteWriter } from '../format/byte-writer.ts';
import { StoreFormatError } from '../format/format-error.ts';
import { decodeLineage, type Lineage } from '../lineage.ts';
import { RangeSet } from '../range-set.ts';
import { BadObjectError } from './bad-object.ts';
import { objectSeal } from './object-seal.ts';

export interface HistoryRecord {
  readonly lineage: Lineage;
  /** The same text that ends each object. */
  readonly description: string;
  readonly writtenMs: number;
  /** The first and last sequence of the stream, and the last one that its objects had. */
  readonly first: number;
  readonly last: number;
  readonly uploaded: number;
  readonly messages: number;
  readonly removed: RangeSet;
  /** The part of `removed` that a restore may still need (replaced-values.ts). */
  readonly replaced: RangeSet;
}

const magic = Buffer.from('TNR1');
const recordBytesMax = 512 << 20;

export function encodeRecord(
  key: string,
  secret: string,
  { removed, replaced, ...head }: HistoryRecord,
): Buffer {
  const json = Buffer.from(JSON.stringify(head));
  const to = new ByteWriter();
  to.uvarint(json.length);
  to.bytes(json);
  removed.encode(to);
  replaced.encode(to);
  return Buffer.concat([magic, ...objectSeal(key, secret).seal(0, to.finish())]);
}

/** Rejects with a BucketError or a BadObjectError. */
export async function downloadRecord(
  bucket: Pick<Bucket, 'get'>,
  { key, size }: ListedObject,
  keys: { readonly key: string; readonly oldKeys: readonly string[] },
  signal: AbortSignal,
): Promise<HistoryRecord> {
  if (size <= magic.length || size > recordBytesMax) throw new BadObjectError('is not a record');
  const bytes = await bucket.get(key, { offset: 0, length: size }, signal);
  if (!bytes.subarray(0, magic.length).equals(magic)) throw new BadObjectError('is not a record');
  for (const secret of [keys.key, ...keys.oldKeys, '']) {
    const content = objectSeal(key, secret).open(0, bytes.subarray(magic.length));
    if (content !== undefined) return decodeContent(new ByteReader(content, key));
  }
  throw new BadObjectError('is altered, or needs a key that is neither in "key" nor in "old_keys"');
}

function decodeContent(from: ByteReader): HistoryRecord {
  try {
    const json = parseObject(from.bytes(from.uvarint()).toString()) ?? {};
    return {
      lineage: decodeLineage(json.lineage) ?? from.fail('no lineage'),
      description: textOf(json.description),
      writtenMs: countOf(json.writtenMs),
      first: countOf(json.first),
      last: countOf(json.last),
      messages: countOf(json.messages),
      uploaded: countOf(json.uploaded),
      removed: RangeSet.decode(from),
      replaced: RangeSet.decode(from),
    };
  } catch (error) {
    throw error instanceof StoreFormatError ? new BadObjectError('is not a valid record') : error;
  }
}
