/**
 * The keys in the folder of a history. Sequences are padded to 16 digits.
 *
 *     <first>-<last>-<signature>     an object with messages (object-format.ts)
 *     record-<last>-<signature>      what the history has removed (record-format.ts)
 *     owner                          who leads it, and when that server was last seen (owner-object.ts)
 *     lease-<history>-<through>      a claim: that later history needs the objects up to a sequence
 *     discarded                      the operator has given it up, and later histories may delete what they inherited
 *
 * A signature has 24 hexadecimal digits: a fixed mark, the token of an epoch (store/lineage.ts), and random ones. In the objects of
 * version 0.8.0 all are random. That version takes a claim for a lease that never expires, so it deletes nothing there either.
 */
import type { Random } from '../../platform/clock.ts';
import type { Bucket, ListedObject } from '../../s3/bucket.ts';
import { type Lineage, type Stamp, tokenAt } from '../lineage.ts';
import type { SequenceRange } from '../range-set.ts';
import { isLeaseKey } from './old-leases.ts';

export interface ListedRecord extends ListedObject, Stamp {}

export interface Claim {
  readonly key: string;
  /** The history that has made it. */
  readonly by: string;
  readonly through: number;
}

/** What the folder of a history has besides messages. */
export interface Folder {
  readonly records: readonly ListedRecord[];
  readonly claims: readonly Claim[];
  readonly leases: readonly string[];
  readonly isDiscarded: boolean;
}

const mark = 'e90c41';

export const padded = (sequence: number): string => String(sequence).padStart(16, '0');
export const ownerKey = (history: string): string => `${history}/owner`;
export const discardedKey = (history: string): string => `${history}/discarded`;
export const claimKey = (history: string, by: string, through: number): string =>
  `${history}/lease-${by}-${padded(through)}`;

const sign = (lineage: Lineage, last: number, random: Random): string =>
  `${padded(last)}-${mark}${tokenAt(lineage, last).padEnd(8, '0')}${random.bytes(5).toString('hex')}`;

export function newObjectKey(
  lineage: Lineage,
  { first, last }: SequenceRange,
  random: Random,
): string {
  return `${lineage.history}/${padded(first)}-${sign(lineage, last, random)}`;
}

export function newRecordKey(lineage: Lineage, last: number, random: Random): string {
  return `${lineage.history}/record-${sign(lineage, last, random)}`;
}

/** Undefined: it is not an object with messages. */
export function rangeOfKey(key: string): SequenceRange | undefined {
  const [first = 0, last = 0] =
    /^[^/]+\/(\d{16})-(\d{16})-[\da-f]{24}$/.exec(key)?.slice(1).map(Number) ?? [];
  return first > 0 && first <= last && last < Number.MAX_SAFE_INTEGER ? { first, last } : undefined;
}

const isRecordKey = (key: string): boolean => /^[^/]+\/record-\d{16}-[\da-f]{24}$/.test(key);

/** The key is that of an object or a record. */
export function stampOf(key: string): Stamp {
  return {
    history: key.slice(0, key.indexOf('/')),
    last: Number(key.slice(-41, -25)),
    token: key.slice(-24).startsWith(mark) ? key.slice(-18, -10) : undefined,
  };
}

export function claimOf(key: string): Claim | undefined {
  const [, by, through] = /^[^/]+\/lease-([\da-f]{32})-(\d{16})$/.exec(key) ?? [];
  return by === undefined ? undefined : { key, by, through: Number(through) };
}

/** Other files in the folder belong to the operator, and are never deleted. */
export function isOurKey(key: string): boolean {
  return (
    rangeOfKey(key) !== undefined ||
    isRecordKey(key) ||
    isLeaseKey(key) ||
    /^[^/]+\/(owner|discarded)$/.test(key)
  );
}

export function folderOf(listed: readonly ListedObject[]): Folder {
  const keys = listed.map(({ key }) => key);
  return {
    records: listed
      .filter(({ key }) => isRecordKey(key))
      .map((one) => ({ ...one, ...stampOf(one.key) })),
    claims: keys.flatMap((key) => claimOf(key) ?? []),
    leases: keys.filter((key) => isLeaseKey(key) && claimOf(key) === undefined),
    isDiscarded: keys.some((key) => /^[^/]+\/discarded$/.test(key)),
  };
}

/** This takes one request in a stream of any size, because the keys of messages begin with a digit and so come first. */
export async function listFolder(
  bucket: Pick<Bucket, 'list'>,
  history: string,
  signal: AbortSignal,
): Promise<Folder> {
  return folderOf(await bucket.list(`${history}/`, signal, `${history}/a`));
}
