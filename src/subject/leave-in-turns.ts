import type { Scheduler } from '../platform/clock.ts';
import { workTurns } from '../platform/work-turns.ts';
import type { Subscription } from './subscription.ts';

/** Taking a subscription out costs as much as looking at several. */
const shareOfTurn = 0.1;

/**
 * Takes out the subscriptions of a connection that is gone. Nothing is delivered to them any more, so the rest of very many
 * can wait for later turns: a hundred thousand at once would hold up everybody else.
 */
export async function leaveInTurns(
  scheduler: Scheduler,
  subs: Iterable<Subscription>,
  withdraw: (sub: Subscription) => void,
): Promise<void> {
  const turns = workTurns(scheduler);
  const share = Math.ceil(turns.share * shareOfTurn);
  let count = 0;
  for (const sub of subs) {
    if (count > 0 && count % share === 0) await turns.next();
    count++;
    withdraw(sub);
  }
}
