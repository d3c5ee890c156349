/**
 * A lease is a small object beside those of a stream, `<id>/lease-<place>-<run>`. With it, a server says that it needs all objects of
 * the stream, except in the ranges of sequences that it lists. Nobody deletes what a lease needs until that lease expires.
 */
import { countOf, listOf, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import type { Bucket } from '../../s3/bucket.ts';
import { BucketError } from '../../s3/bucket-error.ts';
import type { Range } from '../file/damage.ts';
import type { LeaseHolder } from './offload-context.ts';

export interface Lease {
  readonly key: string;
  readonly holder: string;
  /** By the wall clock of its holder, which S3 requires to be about right. */
  readonly renewedMs: number;
  readonly expiresMs: number;
  /** If it is not renewed by then, its process has ended or cannot reach the bucket. */
  readonly overdueMs: number;
  readonly unused: readonly Range[];
}

export const unusedRangesMax = 1000;
const leaseBytesMax = 128 << 10;

export const leaseKey = (id: string, { place, run }: Omit<LeaseHolder, 'name'>): string =>
  `${id}/lease-${place}-${run}`;

export const isLeaseKey = (key: string): boolean => /^[^/]+\/lease-[\da-f]+-[\da-f]+$/.test(key);

export function encodeLease({ key: _key, ...lease }: Lease): Buffer {
  return Buffer.from(JSON.stringify(lease));
}

/** A lease that cannot be understood needs everything, for as long as it exists. */
function decodeLease(key: string, bytes: Buffer): Lease {
  const { holder, renewedMs, expiresMs, overdueMs, unused } = parseObject(bytes.toString()) ?? {};
  const never = Number.POSITIVE_INFINITY;
  return {
    key,
    holder: textOf(holder).slice(0, 200) || 'an unknown server',
    renewedMs: countOf(renewedMs) || never,
    expiresMs: countOf(expiresMs) || never,
    overdueMs: countOf(overdueMs) || never,
    unused: listOf(unused).map((range) => {
      const { first, last } = objectOf(range);
      return { first: countOf(first) || never, last: countOf(last) };
    }),
  };
}

/** Leaves out those that have been deleted. Rejects with any other error of the bucket. */
export async function readLeases(
  bucket: Bucket,
  keys: Iterable<string>,
  signal: AbortSignal,
): Promise<Lease[]> {
  const leases: Lease[] = [];
  for (const key of [...keys]) {
    try {
      leases.push(decodeLease(key, await bucket.get(key, { bytesMax: leaseBytesMax }, signal)));
    } catch (error) {
      if (!(error instanceof BucketError) || error.kind !== 'missing') throw error;
    }
  }
  return leases;
}

export function needs({ unused }: Lease, { first, last }: Range): boolean {
  return !unused.some((range) => range.first <= first && last <= range.last);
}
