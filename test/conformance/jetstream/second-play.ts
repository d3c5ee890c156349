/** Decides when a scenario that differs from its recording is played a second time. */
import type { Difference } from './compare.ts';
import type { Scenario } from './step.ts';
import type { Turns } from './turns.ts';

interface Plays {
  play(): Promise<Difference[]>;
  isPending(difference: Difference): boolean;
  /** Called for each difference of a first play that is repeated. */
  onRepeat(difference: Difference): void;
}

/** The outcome depends on how much time passes between steps. */
const isTimed = ({ steps }: Pick<Scenario, 'steps'>): boolean =>
  steps.some((step) => 'ms' in step && (step.ms ?? 0) > 0);

/**
 * Beside others a step may come too late for what it is about: some have less than a tenth of a second. So a scenario with
 * waits is played again when something differs, at the end and alone. Every difference of that play counts.
 */
export async function differencesOf(
  scenario: Pick<Scenario, 'steps'>,
  turns: Turns,
  plays: Plays,
): Promise<Difference[]> {
  const first = await turns.together(() => plays.play());
  const unexpected = first.filter((one) => !plays.isPending(one));
  if (unexpected.length === 0 || !isTimed(scenario)) return first;
  for (const one of unexpected) plays.onRepeat(one);
  return turns.alone(() => plays.play());
}
