/** Waits for the servers that are far behind on their routes, but still there. What they have sent is on its way, and will arrive. */
import type { Connection } from '../../connection/connection.ts';
import type { ClusterContext } from './cluster-context.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'host' | 'delays'>;

/** Servers send each other something every second. */
const silentMs = 1250;
const checkEveryMs = 250;

export interface RouteLag {
  /** The names of the servers that are still sending, and have not responded. */
  readonly slow: readonly string[];
  /** Some other server has responded. */
  readonly hasResponse: boolean;
}

/** Makes a round trip on each route that carries messages or API requests of these accounts. */
export async function awaitRoutes(
  { js, host, delays }: ClusterView,
  accounts: Iterable<string>,
  withinMs: number,
): Promise<RouteLag> {
  const { clock, systemAccount } = js.host;
  const endMs = clock.monotonicMs() + withinMs;
  const routes = [
    ...new Set([...accounts, systemAccount.name].flatMap((name) => [...host.routesOf(name)])),
  ];
  const serverOf = (route: Connection): string => route.link?.remoteName ?? '';
  const sending = (): Set<string> =>
    new Set(routes.filter(({ lastInMs }) => clock.nowMs() - lastInMs < silentMs).map(serverOf));
  const asked = sending();
  const trips = new Map<Connection, Promise<unknown>>();
  let hasResponse = false;
  for (const route of routes.filter((one) => asked.has(serverOf(one)))) {
    const trip = route.pings.roundTrip().then(() => (hasResponse = trips.delete(route)));
    trips.set(route, trip);
  }
  for (;;) {
    const live = sending();
    const late = [...trips].filter(([route]) => live.has(serverOf(route)));
    const leftMs = Math.min(endMs - clock.monotonicMs(), checkEveryMs);
    const isOver = late.length === 0 || leftMs <= 0;
    if (isOver || !(await delays.wait(leftMs, Promise.all(late.map(([, trip]) => trip)))))
      return { slow: [...new Set(late.map(([route]) => serverOf(route)))], hasResponse };
  }
}
