/** Decides which copy of a stream is best. This is pure, and best-copy.test.ts has a row for each rule. */
import { parseRfc3339 } from '../../../base/rfc3339.ts';
import { type CopyReport, hasFault, mayLead, wasCurrent } from './copy-report.ts';

interface Occasion {
  readonly isCandidate: (copy: CopyReport, all: readonly CopyReport[]) => boolean;
  /** Servers choose without a leader, so all of them, also those of the previous release, must break a tie in the same way. */
  readonly tie?: 'lowest id' | 'highest id';
}

const occasions = {
  /** No replica may lead. Servers accept only a copy that is not known to lack anything, because a loss needs an operator. */
  poll: {
    isCandidate: ({ state }, all) => state === 'unverified' && !all.some(mayLead),
    tie: 'lowest id',
  },
  /** No server has the end of a stream in memory any more. Waiting cannot bring it back, so any copy may go on. */
  memory: { isCandidate: () => true, tie: 'highest id' },
  /** An operator accepts a loss. A copy without a fault is being filled from another one. */
  repair: { isCandidate: hasFault },
  /** Nothing is known about a copy that came into quarantine without a delete, so an operator has to single it out. */
  restore: { isCandidate: ({ deletedMs }, all) => deletedMs > 0 || all.length === 1 },
} satisfies Record<string, Occasion>;

/** The first criterion in which two copies differ decides, and the higher value wins. */
const criteria: readonly ((copy: CopyReport) => number | bigint | boolean)[] = [
  // Several streams may have had the name.
  ({ created }) => parseRfc3339(created) ?? 0n,
  ({ error }) => error === '',
  wasCurrent,
  // A repair marks the copies that it has not chosen as outvoted, so a repeated command stays with its choice.
  ({ state }) => state !== 'outvoted',
  // As in an election: a deposed leader can have more messages, and still lack acknowledged ones. A running copy reports no
  // log, because its fault means that its store does not follow from its log.
  ({ term }) => term,
  ({ index }) => index,
  // No sequence may be used twice.
  ({ lastSequence }) => lastSequence,
  ({ consumers }) => consumers.length,
  // Nothing says whether the others have removed these messages or lost them.
  ({ messages }) => messages,
];

/** Returns undefined if no copy may be chosen on this occasion. */
export function bestCopy(
  copies: readonly CopyReport[],
  occasion: keyof typeof occasions,
): CopyReport | undefined {
  const { isCandidate, tie }: Occasion = occasions[occasion];
  const isBetter = (one: CopyReport, other: CopyReport): boolean => {
    const deciding = criteria.find((of) => of(one) !== of(other));
    if (deciding !== undefined) return deciding(one) > deciding(other);
    return tie !== undefined && one.server < other.server === (tie === 'lowest id');
  };
  let best: CopyReport | undefined;
  for (const copy of copies)
    if (isCandidate(copy, copies) && (best === undefined || isBetter(copy, best))) best = copy;
  return best;
}
