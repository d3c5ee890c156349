import type { Findings } from './findings.ts';
import type { StreamHistory } from './stream-history.ts';

/**
 * When the consumer says that nothing is left: each message that was stored has been acknowledged by a worker, or its payload is
 * among the dead letters. `acked` and `letters` have ids.
 */
export function checkDeadLetters(
  findings: Findings,
  { name, known }: StreamHistory,
  acked: ReadonlySet<string>,
  letters: readonly string[],
): void {
  const copies = new Set(letters);
  for (const [sequence, { id }] of known) {
    if (!acked.has(id) && !copies.has(id))
      findings.add(
        'dead letters',
        `${name} ${sequence} was not acknowledged, and has no dead letter`,
      );
  }
}
