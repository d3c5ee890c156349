import type { Scheduler } from '../platform/clock.ts';
import { pacedJobs } from '../platform/paced-jobs.ts';
import { inTurns, type Pieces, workTurns } from '../platform/work-turns.ts';
import { linesPerTurn } from './interest-pace.ts';
import type { Sublist } from './sublist.ts';
import type { Subscription } from './subscription.ts';

/** Taking a subscription out costs as much as looking at several. */
const shareOfTurn = 0.1;
/** No account can have this name. */
const owner = 'leaving subscriptions';

/**
 * Takes out the subscriptions of a connection that is gone. Nothing is delivered to them any more, so the rest of very many
 * can wait for later turns: a hundred thousand at once would hold up everybody else. So would thousands of connections that
 * end in one turn, and therefore even the first piece waits when the turn has done enough. A piece is shorter if many
 * watchers of `sublistOf` hear of each subscription.
 */
export function leaveInTurns(
  scheduler: Scheduler,
  subs: Iterable<Subscription>,
  withdraw: (sub: Subscription) => void,
  sublistOf?: (sub: Subscription) => Pick<Sublist, 'watcherCount'> | undefined,
): Promise<void> {
  const turns = workTurns(scheduler);
  const share = Math.ceil(turns.share * shareOfTurn);
  function* pieces(): Pieces<void> {
    let count = 0;
    let lines = 0;
    for (const sub of subs) {
      withdraw(sub);
      lines += sublistOf?.(sub)?.watcherCount ?? 0;
      if (++count < share && lines < linesPerTurn) continue;
      count = lines = 0;
      yield;
    }
  }
  const leave = async () => inTurns(turns, pieces());
  return new Promise((resolve) => pacedJobs(scheduler).run(owner, () => resolve(leave())));
}
