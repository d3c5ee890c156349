/**
 * A client that publishes or acknowledges without waiting for an answer, and then asks for the state of the stream,
 * expects to find what it sent, because nats-server has it by then. Here it is visible when it is on disk. So requests
 * for the state wait for everything that was staged before them. If the disk hangs, they answer after a short time
 * with what is there.
 */

import { startWait } from '../../platform/waits.ts';
import { LeftToSuccessor } from '../errors/leadership-lost.ts';
import type { StreamContext, StreamPart } from './stream-context.ts';

/** Longer than a healthy disk needs for two commit batches, and shorter than clients wait for a response. */
const waitMaxMs = 500;
/** How long a follower waits to hear that what its log has is committed. */
const commitWaitMs = 100;

export function settledSoon({
  store,
  account,
  replica,
}: Pick<StreamContext, 'account' | 'store' | 'replica'>): Promise<void> {
  if (replica?.isBehindLog)
    return replica.reach({ index: replica.group.core.lastIndex }, commitWaitMs).then(() => {});
  const wait = startWait<void>(account.host.timers, waitMaxMs, () => {});
  const done = (): void => wait.end();
  // Messages that the disk refused are dropped, and their publishers were told.
  store.confirmed().then(done, done);
  return wait.result;
}

/**
 * The log of a replicated stream waits at a change that comes behind a long one, so such a change is proposed after it. Rejects
 * with LeftToSuccessor as soon as this server stops leading.
 */
export async function afterLongChanges(
  stream: Pick<StreamContext, 'store' | 'replica' | 'leads' | 'add' | 'remove'>,
): Promise<void> {
  if (stream.replica === undefined) return;
  const watcher = stream.add<StreamPart>({});
  try {
    while (stream.leads && stream.store.isLagging) {
      await new Promise<unknown>((resolve, reject) => {
        watcher.onLeader = resolve;
        stream.store.settled().then(resolve, reject);
      });
    }
  } finally {
    stream.remove(watcher);
  }
  if (!stream.leads) throw new LeftToSuccessor();
}
