/** Whether an operator who gives up on servers may have given up acknowledged data with them. Pure. */
import type { AssignedGroup, Assignment } from '../group/assignment.ts';
import { majorityOf } from '../majority.ts';
import { holdersOf, isWithin, without } from '../place/peer-sets.ts';

/** The removed peers alone may have acknowledged something. They count together, even if they were removed one by one. */
export function hasLostMajority(group: AssignedGroup): boolean {
  const removed = without(group.desired?.removed ?? [], group.peers).length;
  return removed >= majorityOf(holdersOf(group).length + removed);
}

/** A consumer whose replicas were all removed begins again on other servers. A stream stays offline instead. */
export function beginsAgain(before: Assignment, after: Assignment): boolean {
  const holders = holdersOf(before.group);
  const removed = without(after.group.desired?.removed ?? [], after.group.peers);
  return after.kind === 'consumer' && holders.length > 0 && isWithin(holders, removed);
}

/** What is kept in memory, and a consumer that is not durable, is expected to end with its servers. */
export function isLasting(assignment: Assignment): boolean {
  if (assignment.group.store === 'memory') return false;
  return assignment.kind === 'stream' || Boolean(assignment.config.durable_name);
}

/** A lowered quorum is safe as long as it shares a member with every majority. */
export const mayMissMajority = (quorum: number, size: number): boolean =>
  quorum + majorityOf(size) <= size;
