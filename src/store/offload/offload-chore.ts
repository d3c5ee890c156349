import type { Backoff } from '../../platform/backoff.ts';
import { Chore, type ChoreRules, type Work } from '../../platform/chore.ts';
import { storeSizes } from '../sizes.ts';

const pauses: Backoff = { first: 200, most: 10_000 };

interface ChoreContext {
  readonly host: ChoreRules['time'];
  readonly owner: { warn(text: string): void };
  readonly signal: AbortSignal;
}

/** Background work with the bucket. Stop it after the signal was aborted. */
export function offloadChore(context: ChoreContext, name: string, work: Work): Chore {
  const rules: ChoreRules = {
    time: context.host,
    name,
    pauses,
    delayMs: storeSizes.offloadDelayMs,
    onError: (text) => context.owner.warn(text),
    isEnding: () => context.signal.aborted,
  };
  return new Chore(rules, work);
}
