/**
 * Tells a server that has ended from one whose routes have only closed, by a connection to its route port on which
 * nothing is said. Dialling the routes again would tell, too, but only after a second.
 */
import type { PortState } from '../../connection/server-network.ts';
import type { Stream } from '../../platform/network.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { readRouteUrl } from './route-url.ts';

const dialTimeoutMs = 300;
/** A proxy takes the connection first, and so does the system for a process that is about to end. */
const watchMs = 150;

/** `url`: of its route port. Never rejects. */
export async function probePort(
  { network, timers }: Pick<ClusterHost, 'network' | 'timers'>,
  url: string,
): Promise<PortState> {
  const { hostname: host = '', port } = readRouteUrl(url) ?? {};
  if (network.dial === undefined || host === '') return 'answers';
  let stream: Stream;
  try {
    ({ stream } = await network.dial({
      host,
      port: Number(port),
      timeoutMs: dialTimeoutMs,
      mayUpgrade: false,
    }));
  } catch (error) {
    return (error as Error).message.endsWith('connection refused') ? 'refuses' : 'silent';
  }
  return new Promise((resolve) => {
    const end = (isClosed: boolean): void => {
      timer.clear();
      stream.destroy();
      resolve(isClosed ? 'silent' : 'answers');
    };
    const timer = timers.after(watchMs, () => end(false));
    stream.handler = { onBytes() {}, onDrain() {}, onClose: () => end(true) };
    stream.resume();
  });
}
