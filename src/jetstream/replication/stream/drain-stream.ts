/**
 * Ends the service of a stream's leader, so that every request that has reached it gets its response. Later ones wait for the
 * successor on the servers of their clients. A server that does not hold them responds with "no responders" at once.
 */

import type { Json } from '../../../base/foreign-json.ts';
import { within } from '../../../platform/waits.ts';
import type { Stream } from '../../local/stream.ts';
import { afterLongChanges } from '../../stream/settled-soon.ts';
import type { Handover } from '../replica.ts';

/** A successor could not commit any sooner, because it needs the same disks. */
const commitMsMax = 2000;
/** The successor is busy with the same long change, so the old leader serves until that has ended, but at most this long. */
const longChangeMsMax = 3000;

/** Resolves with the notes for the successor. */
export async function drainStream(stream: Stream, handover: Handover): Promise<Json[]> {
  const { ingest, host, strongReads } = stream;
  const group = stream.replica?.group;
  const term = group?.core.term;
  const isSameTerm = (): boolean => group?.core.term === term;
  if (stream.leads && stream.store.isLagging)
    await within(host.timers, longChangeMsMax, afterLongChanges(stream)).catch(() => {});
  if (stream.leads && ingest.budget.isOverdrawn) await ingest.budget.whenWaitingFit();
  if (stream.leads && isSameTerm()) await handover.hold();
  if (stream.leads && isSameTerm()) {
    ingest.withdraw();
    if (await handover.flush())
      await group?.changes.until(() => strongReads.counts.waiting === 0, commitMsMax);
  }
  if (!isSameTerm()) return [];
  stream.setLeads(false);
  const confirmed = ingest.whenChecked().then(() => stream.store.confirmed());
  // If the disk has refused messages, their publishers got the error.
  const isConfirmed = await within(
    host.timers,
    commitMsMax,
    confirmed.then(() => true),
  ).catch(() => false);
  // What the successor republishes takes another way, and must not overtake.
  if (stream.config.republish) await handover.passOn();
  return isConfirmed && isSameTerm() ? ingest.noteBatches() : [];
}
