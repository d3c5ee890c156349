/** Deletes the history of a stream that has given it up, `delete_after` later, unless anything shows that it is not only that stream's. */
import type { Logger } from '../../platform/logger.ts';
import type { Bucket, ListedObject } from '../../s3/bucket.ts';
import type { DeletionMark, DeletionMarks } from '../deletion-marks.ts';
import { isOfLineage } from '../lineage.ts';
import { folderOf, isOurKey, rangeOfKey, stampOf } from './bucket-keys.ts';
import { deleteEach } from './delete-each.ts';
import type { OffloadHost } from './offload-context.ts';
import { isUsedElsewhere, readLeases } from './old-leases.ts';
import { readOwner } from './owner-object.ts';

/** An upload that was cancelled may still arrive, so a mark stays for at least this long. */
const lateUploadsMs = 3_600_000;

export interface DeletionsHost extends Pick<OffloadHost, 'bucket' | 'clock' | 'rules'> {
  readonly marks: DeletionMarks;
  readonly logger: Pick<Logger, 'warn'>;
  /** For how long a deleted stream can be undeleted, and so needs its objects. */
  readonly keptMs?: (() => number) | undefined;
  /** Whether it is certain that no stream uses the mark's history, also after a power cut. */
  readonly isGone: (mark: DeletionMark) => Promise<boolean>;
}

/** Resolves with the time until it has to run again. */
export async function deleteMarked(host: DeletionsHost, signal: AbortSignal): Promise<number> {
  const { bucket, clock, marks, rules } = host;
  let nextMs = Number.POSITIVE_INFINITY;
  await deleteEach(marks, async (mark) => {
    const keptMs = host.keptMs?.() ?? 0;
    // A stream that is undeleted at the last moment has until the next sweep to show that it uses them.
    const afterMs = Math.max(rules.deleteAfterMs, keptMs && keptMs + rules.sweepIntervalMs);
    let restMs = mark.atMs + afterMs - clock.nowMs();
    if (await host.isGone(mark)) {
      // A new stream of that name should not report it as lost.
      if (mark.nameKey) await bucket.delete(mark.nameKey, signal);
      if (restMs <= 0) restMs = await deleteHistory(host, mark, signal);
    }
    nextMs = Math.min(nextMs, rules.sweepIntervalMs, restMs > 0 ? restMs : nextMs);
  });
  return nextMs;
}

/** Resolves with the time for which a lease prevents it, or with 0. */
async function deleteHistory(
  { bucket, clock, marks, rules, logger }: DeletionsHost,
  mark: DeletionMark,
  signal: AbortSignal,
): Promise<number> {
  const { id, atMs, account, stream, lineage } = mark;
  const listed = (await bucket.list(`${id}/`, signal)).filter(({ key }) => isOurKey(key));
  const nowMs = clock.nowMs();
  const leases = (await readLeases(bucket, folderOf(listed).leases, signal)).filter(
    ({ expiresMs }) => expiresMs > nowMs,
  );
  const owner = await readOwner(bucket, id, signal);
  // The other replicas delete the stream a moment later, and clocks differ. A stream that was recovered has a newer lineage.
  const isRecovered =
    owner !== undefined &&
    owner.renewedMs > atMs &&
    owner.serial > (lineage?.serial ?? owner.serial);
  const isCopy = isUsedElsewhere(lineage?.foundAt ?? '', folderOf(listed).leases, owner);
  const user = [owner, ...leases].find(
    (one) => one && (isRecovered || isCopy || one.renewedMs > atMs + rules.deleteAfterMs / 2),
  );
  const objection = user
    ? `${user.name} still uses them. This store may be a copy of that server's`
    : objectionTo(mark, listed);
  if (objection !== undefined) {
    logger.warn(
      `The objects of the former stream '${account} > ${stream}' are not deleted, because ${objection}. "tnatsd offload list" shows them as ${id}`,
    );
    await marks.remove(id);
    return 0;
  }
  if (leases.length > 0) return Math.max(...leases.map(({ expiresMs }) => expiresMs - nowMs));
  await deleteFolder(bucket, listed, signal);
  for (const { history } of lineage?.ancestors ?? [])
    await releaseClaims(bucket, history, id, signal);
  if (listed.length === 0 && nowMs - atMs > lateUploadsMs) await marks.remove(id);
  return 0;
}

/** A stream that was wiped or rolled back may be deleted before it has looked into the bucket. */
function objectionTo(
  { lineage, through }: DeletionMark,
  listed: readonly ListedObject[],
): string | undefined {
  const { claims, records } = folderOf(listed);
  if (claims[0] !== undefined) return `the history ${claims[0].by} has branched off from them`;
  const stamps = [
    ...records,
    ...listed.flatMap(({ key }) => (rangeOfKey(key) ? stampOf(key) : [])),
  ];
  const isForeign =
    lineage && stamps.some((one) => !isOfLineage(lineage, one) || one.last > (through ?? one.last));
  return isForeign ? 'they have messages that this store never had' : undefined;
}

/** The history `by` no longer needs an earlier one. If that was discarded and nobody else needs it, its remains are deleted. */
export async function releaseClaims(
  bucket: Bucket,
  history: string,
  by: string,
  signal: AbortSignal,
): Promise<void> {
  const listed = await bucket.list(`${history}/`, signal);
  const { claims, isDiscarded } = folderOf(listed);
  const own = claims.filter((one) => one.by === by);
  const gone =
    isDiscarded && own.length === claims.length ? listed.filter(({ key }) => isOurKey(key)) : own;
  await deleteFolder(bucket, gone, signal);
}

/** The messages go first, so a deletion that is interrupted or refused still finds the record and the mark `discarded`. */
async function deleteFolder(
  bucket: Bucket,
  listed: readonly { readonly key: string }[],
  signal: AbortSignal,
): Promise<void> {
  const keys = listed.map(({ key }) => key).sort();
  const remove = (key: string): Promise<void> => bucket.delete(key, signal);
  await deleteEach(
    keys.filter((key) => rangeOfKey(key)),
    remove,
  );
  await deleteEach(
    keys.filter((key) => !rangeOfKey(key)),
    remove,
  );
}
