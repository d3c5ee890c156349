/** Waits until other servers have responded to a PING. Leaders are changed when servers are overloaded, so the limits allow for slow ones. */
import type { Connection } from '../../connection/connection.ts';
import type { Patience, TripOutcome } from '../../deliver/holds.ts';
import { within } from '../../platform/waits.ts';
import type { ClusterHost } from '../cluster-host.ts';

/** A server that has sent something lately is probably only slow, and gets more time, unless it is known to be very slow. */
const waitMs = { first: 500, more: 1000 } as const;
const activeMs = 5000;
/** A handover has three round trips. If each took this long or longer, the hold would end first. */
const slowMs = 1100;
/** Servers send each other something every second. */
const sendingMs = 1250;
const checkEveryMs = 250;

/** These have missed their time. Only `patience` waits for them again before they have responded. */
const overdue = new WeakSet<Connection>();

export const isOverdue = (connection: Connection): boolean => overdue.has(connection);

/** `connections` get the usual time. The routes of `patience` get theirs for as long as their servers keep sending. */
export async function roundTrips(
  { clock, timers }: Pick<ClusterHost, 'clock' | 'timers'>,
  connections: Iterable<Connection>,
  { routes, ms }: Patience = { routes: [], ms: 0 },
): Promise<TripOutcome> {
  const endMs = clock.monotonicMs() + ms;
  const usual = [...connections].filter((one) => !overdue.has(one));
  const inputMs = usual.map(({ lastInMs }) => lastInMs);
  const asked = new Set([...usual, ...stillSending(routes)]);
  const open = new Map<Connection, Promise<unknown>>();
  for (const one of asked) {
    const trip = one.pings.roundTrip().then(() => open.delete(one) && overdue.delete(one));
    open.set(one, trip);
  }
  const waitFor = (some: readonly Connection[], limitMs: number) =>
    within(timers, limitMs, Promise.all(some.flatMap((one) => open.get(one) ?? [])));

  if (!(await waitFor(usual, waitMs.first))) {
    const isCutOff = usual.every((one, i) => one.lastInMs === inputMs[i]);
    if (!isCutOff) await waitFor(deservingMore(usual), waitMs.more);
    for (const one of usual) if (open.has(one)) overdue.add(one);
  }
  for (;;) {
    const sending = stillSending(routes);
    const slow = new Map([...open].filter(([one]) => sending.includes(one)));
    const leftMs = Math.min(endMs - clock.monotonicMs(), checkEveryMs);
    if (slow.size === 0 || leftMs <= 0) return { slow, hasResponse: open.size < asked.size };
    await waitFor(sending, leftMs);
  }
}

const silenceMs = ({ host, lastInMs }: Connection): number => host.clock.nowMs() - lastInMs;
const serverOf = ({ link }: Connection): string | undefined => link?.remoteName;

function deservingMore(all: readonly Connection[]): Connection[] {
  const tooSlow = new Set(all.filter(({ rttMs }) => rttMs >= slowMs).map(serverOf));
  return all.filter((one) => silenceMs(one) < activeMs && !tooSlow.has(serverOf(one)));
}

/** A server may be silent on one route, and send on another. */
function stillSending(routes: readonly Connection[]): Connection[] {
  const sending = new Set(routes.filter((one) => silenceMs(one) < sendingMs).map(serverOf));
  return routes.filter((one) => sending.has(serverOf(one)));
}
