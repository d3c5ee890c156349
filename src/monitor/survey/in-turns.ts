import type { Scheduler } from '../../platform/clock.ts';
import { workTurns } from '../../platform/work-turns.ts';

/** A few milliseconds. */
export const itemsPerTurn = 256;

/** Visits all, and lets the server serve its clients in between. */
export async function inTurns<Item>(
  scheduler: Scheduler,
  items: Iterable<Item>,
  visit: (item: Item) => void,
): Promise<void> {
  let count = 0;
  for (const item of items) {
    visit(item);
    if (++count % itemsPerTurn === 0) await workTurns(scheduler).next();
  }
}
