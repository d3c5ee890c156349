/** Deletes the objects of streams that have given them up, `delete_after` later, unless another server has a lease on them. */
import type { Logger } from '../../platform/logger.ts';
import type { DeletionMark, DeletionMarks } from '../deletion-marks.ts';
import { isLeaseKey, leaseKey, readLeases } from './lease-format.ts';
import { rangeOfKey } from './object-list.ts';
import type { LeaseHolder, OffloadHost } from './offload-context.ts';

/** An upload that was cancelled may still arrive, so a mark stays for at least this long. */
const lateUploadsMs = 3_600_000;

export interface DeletionsHost extends Pick<OffloadHost, 'bucket' | 'clock' | 'rules'> {
  readonly holder: LeaseHolder;
  readonly marks: DeletionMarks;
  readonly logger: Pick<Logger, 'warn'>;
  /** Whether it is certain that no stream has the mark's id, also after a power cut. */
  readonly isGone: (mark: DeletionMark) => Promise<boolean>;
}

/** Resolves with the time until it has to run again. */
export async function deleteMarked(host: DeletionsHost, signal: AbortSignal): Promise<number> {
  const { clock, marks, rules } = host;
  let nextMs = Number.POSITIVE_INFINITY;
  for await (const mark of marks) {
    let restMs = mark.atMs + rules.deleteAfterMs - clock.nowMs();
    if (restMs <= 0 && (await host.isGone(mark))) restMs = await deleteObjects(host, mark, signal);
    nextMs = Math.min(nextMs, rules.sweepIntervalMs, restMs > 0 ? restMs : nextMs);
  }
  return nextMs;
}

/** Resolves with the time for which a lease prevents it, or with 0. */
async function deleteObjects(
  { bucket, clock, marks, rules, holder, logger }: DeletionsHost,
  { id, atMs, account, stream }: DeletionMark,
  signal: AbortSignal,
): Promise<number> {
  const keys = (await bucket.list(`${id}/`, signal)).map(({ key }) => key);
  const others = keys.filter((key) => isLeaseKey(key) && key !== leaseKey(id, holder));
  const leases = await readLeases(bucket, others, signal);
  const nowMs = clock.nowMs();
  const valid = leases.filter(({ expiresMs }) => expiresMs > nowMs);
  const user = valid.find(({ renewedMs }) => renewedMs > atMs + rules.deleteAfterMs / 2);
  if (user !== undefined) {
    // That server deletes the objects when it gives the stream up.
    logger.warn(
      `The objects of the former stream '${account} > ${stream}' are not deleted, because ${user.holder} still uses them. This store may be a copy of that server's`,
    );
    await marks.remove(id);
    return 0;
  }
  if (valid.length > 0) return Math.max(...valid.map(({ expiresMs }) => expiresMs - nowMs));
  const ours = keys.filter((key) => rangeOfKey(key) !== undefined || isLeaseKey(key));
  for (const key of ours) await bucket.delete(key, signal);
  if (ours.length === 0 && nowMs - atMs > lateUploadsMs) await marks.remove(id);
  return 0;
}
