/** Waits until other servers have responded to a PING. Leaders are changed when servers are overloaded, so the limits allow for slow ones. */
import type { Connection } from '../../connection/connection.ts';
import type { Timers } from '../../platform/clock.ts';
import { within } from '../../platform/waits.ts';

/** A server that has sent something lately is probably only slow, and gets more time, unless it is known to be very slow. */
const waitMs = { first: 500, more: 1000 } as const;
const activeMs = 5000;
/** A handover has three round trips. If each took this long or longer, the hold would end first. */
const slowMs = 1100;

/** These have missed their time. Nobody waits for them again until they have responded. */
const overdue = new WeakSet<Connection>();

export const isOverdue = (connection: Connection): boolean => overdue.has(connection);

export async function roundTrips(timers: Timers, connections: Iterable<Connection>): Promise<void> {
  const all = [...connections].filter((one) => !overdue.has(one));
  const inputMs = all.map(({ lastInMs }) => lastInMs);
  const silent = new Set(all);
  const trips = all.map(async (one) => {
    await one.pings.roundTrip();
    silent.delete(one);
    overdue.delete(one);
  });
  if (await within(timers, waitMs.first, Promise.all(trips))) return;
  const isCutOff = all.every((one, i) => one.lastInMs === inputMs[i]);
  const tooSlow = all.filter(({ rttMs }) => rttMs >= slowMs);
  const isActive = ({ host, lastInMs, link }: Connection): boolean =>
    host.clock.nowMs() - lastInMs < activeMs &&
    !tooSlow.some((one) => one.link?.remoteName === link?.remoteName);
  if (!isCutOff)
    await within(timers, waitMs.more, Promise.all(trips.filter((_, i) => isActive(all[i]!))));
  for (const one of silent) overdue.add(one);
}
