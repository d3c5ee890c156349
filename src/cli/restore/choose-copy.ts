/** Chooses among the copies of a stream in the quarantines of all servers. This is pure, and its cases are in choose-copy.test.ts. */
import { parseRfc3339 } from '../../base/rfc3339.ts';
import type { QuarantinedCopy } from '../../jetstream/recovery/recovery-protocol.ts';

export interface FoundCopy extends QuarantinedCopy {
  readonly server: string;
}

/**
 * Returns the best copy of the newest stream that was deleted, or else the only copy. Undefined: the operator has to choose.
 * Logs are compared as in an election, because a deposed leader can have more messages and still lack acknowledged ones.
 */
export function chooseCopy(copies: readonly FoundCopy[]): FoundCopy | undefined {
  if (copies.length === 1) return copies[0];
  const createdNs = ({ created }: FoundCopy): bigint => parseRfc3339(created) ?? 0n;
  const deleted = copies.filter(({ deletedMs }) => deletedMs > 0);
  return deleted.sort(
    (a, b) =>
      Number(createdNs(b) - createdNs(a)) ||
      Number(a.error !== '') - Number(b.error !== '') ||
      Number(!isCurrent(a)) - Number(!isCurrent(b)) ||
      b.term - a.term ||
      b.index - a.index ||
      b.lastSequence - a.lastSequence ||
      b.consumers.length - a.consumers.length,
  )[0];
}

const isCurrent = ({ isFaulty, wasAway }: FoundCopy): boolean => !isFaulty && !wasAway;

/** What the restore of this copy may not bring back. */
export function* doubtsAbout(chosen: FoundCopy, all: readonly FoundCopy[]): Generator<string> {
  const { server, replicas } = chosen;
  const siblings = all.filter(({ created }) => created === chosen.created);
  const current = siblings.filter(isCurrent);
  const best = chooseCopy(siblings);
  if (chosen.isFaulty)
    yield `the copy on ${server} was waiting for a repair, and may lack messages`;
  else if (chosen.deletedMs > 0 && current.length < replicas / 2)
    yield `only ${current.length} of its ${replicas} replicas have left a copy that is known to be current, so the last messages may be missing`;
  else if (chosen.deletedMs > 0 && best !== undefined && best.lastSequence > chosen.lastSequence)
    yield `the copy on ${best.server} has later messages`;
  const elsewhere = new Set(current.flatMap(({ consumers }) => consumers));
  for (const name of chosen.consumers) elsewhere.delete(name);
  if (chosen.deletedMs > 0 && elsewhere.size > 0)
    yield `these consumers had no replica on ${server}, so create them again: ${[...elsewhere].join(', ')}`;
  const inMemory = new Set(siblings.flatMap(({ consumersInMemory }) => consumersInMemory));
  if (inMemory.size > 0)
    yield `these consumers had their state in memory, so create them again: ${[...inMemory].join(', ')}`;
}
