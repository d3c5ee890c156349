/**
 * A leader that has to go cannot wait for a slow server for longer than a hold lasts. What that server had sent before it began to
 * hold then arrives too late. It is not passed on, because the successor may have got it too, and may have stored later messages.
 */
import {
  type HoldCounts,
  type HoldOrder,
  heldMark,
  mayBeMarked,
  type TripOutcome,
} from '../../deliver/holds.ts';
import { type InboundSink, InternalClient } from '../../deliver/internal-client.ts';
import { scopes } from '../../subject/subscription.ts';
import type { ClusterHost } from '../cluster-host.ts';

/** Counts and logs those without a reply subject, until their routes have caught up or are closed. Senders of requests get a timeout. */
export async function countLateMessages(
  host: Pick<ClusterHost, 'accounts' | 'deliverer' | 'logger'>,
  counts: HoldCounts,
  { key, label, account: name, stored }: HoldOrder,
  slow: TripOutcome['slow'],
  isStored: () => boolean,
): Promise<void> {
  const account = host.accounts.get(name);
  if (account === undefined || stored.length === 0) return;
  const client = new InternalClient(host.deliverer, account, true);
  const behind = new Set(slow.keys());
  let count = 0;
  const sink: InboundSink = (from, msg) => {
    if (from === null || !behind.has(from) || msg.hasReply || isStored()) return false;
    if (mayBeMarked(msg) && msg.queues().includes(heldMark(key))) return false;
    count++;
    counts.dropped++;
    return false;
  };
  for (const subject of stored) client.subscribeSink(subject, sink, '', () => false, scopes.here);
  await Promise.all([...slow].map(([route, trip]) => trip.then(() => behind.delete(route))));
  client.close();
  if (count === 0) return;
  const isCutShort = [...slow.keys()].some(({ closed }) => closed);
  host.logger.warn(
    `JetStream ${label} dropped ${isCutShort ? 'at least ' : ''}${count} messages without a reply subject, because a slow server's messages arrived after the leader had changed`,
  );
}
