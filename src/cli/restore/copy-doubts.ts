/** Says what the restore of a copy from the quarantine may not bring back. */
import { bestCopy } from '../../jetstream/replication/check/best-copy.ts';
import { type CopyReport, wasCurrent } from '../../jetstream/replication/check/copy-report.ts';

/** Whether the copy is known to end where the last stream of its name has ended. */
export function hasLastSequence(chosen: CopyReport, all: readonly CopyReport[]): boolean {
  const current = all.filter((one) => one.created === chosen.created && wasCurrent(one));
  const best = bestCopy(all, 'restore');
  const isLatest = best?.created === chosen.created && best.lastSequence <= chosen.lastSequence;
  return (
    chosen.deletedMs > 0 && !chosen.isFaulty && isLatest && current.length >= chosen.replicas / 2
  );
}

export function* doubtsAbout(chosen: CopyReport, all: readonly CopyReport[]): Generator<string> {
  const { server, replicas } = chosen;
  const siblings = all.filter(({ created }) => created === chosen.created);
  const current = siblings.filter(wasCurrent);
  const best = bestCopy(siblings, 'restore');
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
