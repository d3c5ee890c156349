/** Deletes the objects of streams that have given them up, `delete_after` later. */
import type { Clock } from '../../platform/clock.ts';
import type { Bucket } from '../../s3/bucket.ts';
import type { DeletionMark, DeletionMarks } from '../deletion-marks.ts';
import { rangeOfKey } from './object-list.ts';

/** An upload that was cancelled may still arrive, so a mark stays for at least this long. */
const lateUploadsMs = 3_600_000;

export interface DeletionsHost {
  readonly bucket: Bucket;
  readonly clock: Clock;
  readonly marks: DeletionMarks;
  readonly rules: { readonly deleteAfterMs: number; readonly sweepIntervalMs: number };
  /** Whether it is certain that no stream has the mark's id, also after a power cut. */
  readonly isGone: (mark: DeletionMark) => Promise<boolean>;
}

/** Resolves with the time until it has to run again. */
export async function deleteMarked(host: DeletionsHost, signal: AbortSignal): Promise<number> {
  const { bucket, clock, marks, rules } = host;
  let nextMs = Number.POSITIVE_INFINITY;
  for await (const mark of marks) {
    const ageMs = clock.nowMs() - mark.atMs;
    const restMs = rules.deleteAfterMs - ageMs;
    nextMs = Math.min(nextMs, rules.sweepIntervalMs, restMs > 0 ? restMs : nextMs);
    if (restMs > 0 || !(await host.isGone(mark))) continue;
    const objects = (await bucket.list(`${mark.id}/`, signal)).filter(
      ({ key }) => rangeOfKey(key) !== undefined,
    );
    for (const { key } of objects) await bucket.delete(key, signal);
    if (objects.length === 0 && ageMs > lateUploadsMs) await marks.remove(mark.id);
  }
  return nextMs;
}
