/** A pure function that chooses the replica with which a stream goes on if none of them may lead. */
import type { PeerId } from '../../../raft/words.ts';

/** What a replica answers in a poll (stream/copy-poll.ts). */
export interface CopyReport {
  readonly peer: PeerId;
  readonly mayLead: boolean;
  readonly isUnverified: boolean;
  readonly last: number;
  readonly msgs: number;
}

/**
 * Returns undefined if a replica may lead, or if none is merely unverified. The longest copy wins, and then the one with the most
 * messages, because nothing says whether the others have removed them or lost them.
 */
export function bestCopy(reports: readonly CopyReport[]): PeerId | undefined {
  if (reports.some(({ mayLead }) => mayLead)) return undefined;
  const candidates = reports.filter(({ isUnverified }) => isUnverified);
  candidates.sort((a, b) => b.last - a.last || b.msgs - a.msgs || (a.peer < b.peer ? -1 : 1));
  return candidates[0]?.peer;
}
