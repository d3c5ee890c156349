import { type Assignment, isBeingRestored } from '../group/assignment.ts';
import { isSameSet } from '../place/peer-sets.ts';

/**
 * Whether a stream's new assignment changes only settings on which the consumers' assignments do not depend. Such an update
 * then costs the same however many consumers the stream has.
 */
export function leavesConsumersAlone(
  before: Assignment | undefined,
  after: Assignment | undefined,
): boolean {
  if (before?.kind !== 'stream' || after?.kind !== 'stream') return false;
  return (
    [before, after].every((one) => one.group.desired === undefined && !isBeingRestored(one)) &&
    before.sync === after.sync &&
    before.group.name === after.group.name &&
    isSameSet(before.group.peers, after.group.peers) &&
    before.config.retention === after.config.retention
  );
}
