/**
 * A leader cannot wait for a slow server for longer than a hold lasts, and does not wait for a silent one. What such a server sends
 * before it begins to hold arrives too late. It is not passed on, because the successor may have got it too, and may have stored later messages.
 */
import {
  type FlushOutcome,
  type HoldCounts,
  type HoldOrder,
  heldMark,
  mayBeMarked,
} from '../../deliver/holds.ts';
import { type InboundSink, InternalClient } from '../../deliver/internal-client.ts';
import { scopes } from '../../subject/subscription.ts';
import type { ClusterHost } from '../cluster-host.ts';

/** Counts and logs those without a reply subject, until their routes have caught up or are closed. Senders of requests get a timeout. */
export async function countLateMessages(
  host: Pick<ClusterHost, 'accounts' | 'deliverer' | 'logger'>,
  counts: HoldCounts,
  { key, label, account: name, stored }: HoldOrder,
  { slow, overdue, isCutOff }: FlushOutcome,
  isStored: () => boolean,
): Promise<void> {
  const account = host.accounts.get(name);
  // While this server is cut off, the others elect a leader, and send each message to both.
  const routes = [...slow.keys(), ...(isCutOff ? [] : overdue)];
  if (account === undefined || stored.length === 0 || routes.length === 0) return;
  const client = new InternalClient(host.deliverer, account, true);
  const behind = new Set(routes);
  let count = 0;
  const sink: InboundSink = (from, msg) => {
    if (from === null || !behind.has(from) || msg.hasReply || isStored()) return false;
    if (mayBeMarked(msg) && msg.queues().includes(heldMark(key))) return false;
    count++;
    counts.dropped++;
    return false;
  };
  for (const subject of stored) client.subscribeSink(subject, sink, '', () => false, scopes.here);
  await Promise.all(
    [...behind].map(async (route) => {
      await (slow.get(route) ?? route.pings.roundTrip());
      behind.delete(route);
    }),
  );
  client.close();
  if (count === 0) return;
  const isCutShort = routes.some(({ closed }) => closed);
  host.logger.warn(
    `JetStream ${label} dropped ${isCutShort ? 'at least ' : ''}${count} messages without a reply subject, because a slow server's messages arrived after the leader had changed`,
  );
}
