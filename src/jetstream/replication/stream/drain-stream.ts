/**
 * Ends the service of a stream's leader so that every publisher gets a response: an acknowledgement, or "no responders" at once.
 * A publisher without a response waits for its own time limit, which is five seconds in most clients. Leaders are changed when
 * their servers are overloaded, so the limits here allow for slow servers.
 */
import { within } from '../../../platform/waits.ts';
import type { Stream } from '../../local/stream.ts';

/** A successor could not commit any sooner, because it needs the same disks. */
const commitMsMax = 2000;

/** `whenWithdrawn` resolves when no more messages are on their way from other servers. */
export async function drainStream(
  stream: Stream,
  whenWithdrawn: () => Promise<void>,
): Promise<void> {
  const { ingest, host } = stream;
  if (stream.leads) {
    ingest.withdraw();
    await whenWithdrawn();
  }
  stream.setLeads(false);
  const confirmed = ingest.whenChecked().then(() => stream.store.confirmed());
  // If the disk has refused messages, their publishers got the error.
  await within(host.timers, commitMsMax, confirmed).catch(() => {});
}
