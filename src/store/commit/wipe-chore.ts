import { Chore, type ChoreRules, never } from '../../platform/chore.ts';
import { wipeDelayMs } from '../committer.ts';

/**
 * Runs `wipe` a while after an erasure has woken it, and again until it resolves with true. It logs nothing, because the writes of
 * the store meet the same errors of the disk and report them.
 */
export function wipeChore(
  { clock, timers }: ChoreRules['time'],
  what: string,
  wipe: () => Promise<boolean>,
): Chore {
  const pauses = { first: 1000, most: wipeDelayMs };
  const rules = { time: { clock, timers }, name: `wiping ${what}`, pauses, delayMs: wipeDelayMs };
  return new Chore(rules, async () => ((await wipe()) ? never : wipeDelayMs));
}
