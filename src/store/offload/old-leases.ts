/**
 * Servers of version 0.8.0 keep a lease, `<id>/lease-<place>-<run>`. This version writes none. In an old bucket they show
 * which server has used a history, and no object is deleted until they have expired.
 */
import { createHash } from 'node:crypto';
import { countOf, type Json, textOf } from '../../base/foreign-json.ts';
import type { Bucket } from '../../s3/bucket.ts';
import type { HistoryOwner, OwnerObject } from './owner-object.ts';
import { getJson } from './small-objects.ts';

export interface Lease extends HistoryOwner {
  readonly key: string;
  readonly expiresMs: number;
}

export const isLeaseKey = (key: string): boolean => /^[^/]+\/lease-[\da-f]+-[\da-f]+$/.test(key);

/** Whether a server with this host and store directory has written it. */
export const isLeaseOf = (place: string, key: string): boolean =>
  key.includes(`/lease-${createHash('sha256').update(place).digest('hex').slice(0, 16)}-`);

/** Version 0.8.0 does not note the place of a store in the store. Its leases, or an upgraded owner, show whether this one is a copy. */
export function isUsedElsewhere(
  place: string,
  leases: readonly string[],
  owner: OwnerObject | undefined,
): boolean {
  if (place === '' || owner?.place === place || leases.some((key) => isLeaseOf(place, key)))
    return false;
  return owner !== undefined || leases.length > 0;
}

/** A lease that cannot be understood never expires. */
function decodeLease(key: string, { holder, renewedMs, expiresMs, overdueMs }: Json): Lease {
  const never = Number.POSITIVE_INFINITY;
  return {
    key,
    name: textOf(holder).slice(0, 200) || 'an unknown server',
    renewedMs: countOf(renewedMs) || never,
    expiresMs: countOf(expiresMs) || never,
    overdueMs: countOf(overdueMs) || never,
  };
}

/** Leaves out those that have been deleted. Rejects with any other error of the bucket. */
export async function readLeases(
  bucket: Pick<Bucket, 'get'>,
  keys: readonly string[],
  signal: AbortSignal,
): Promise<Lease[]> {
  const leases: Lease[] = [];
  for (const key of keys) {
    const json = await getJson(bucket, key, signal);
    if (json !== undefined) leases.push(decodeLease(key, json));
  }
  return leases;
}
