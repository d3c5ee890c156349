/** Whether two assignments, or an assignment and files, are about the same stream or consumer. */
import { parseRfc3339 } from '../../../base/rfc3339.ts';
import type { AssetId } from '../../context/owner-file.ts';
import { among, holdersOf, mayLackConfirmed, without } from '../place/peer-sets.ts';
import type { Assignment } from './assignment.ts';

export const createdNsOf = ({ created }: Assignment): bigint => parseRfc3339(created) ?? 0n;

export function idOf(assignment: Assignment): AssetId {
  const sync = assignment.kind === 'stream' ? assignment.sync : '';
  return { createdNs: createdNsOf(assignment), group: assignment.group.name, sync };
}

/** Of two with one name. */
export function isSameId(one: AssetId, other: AssetId): boolean {
  return (
    (one.createdNs !== 0n && one.createdNs === other.createdNs) ||
    (one.group !== '' && one.group === other.group) ||
    (one.sync !== '' && one.sync === other.sync)
  );
}

/** Whether an op is about another stream of the same name. That happens only after two clusters have met (unknown-streams.ts). */
export function isOtherStream(known: Assignment | undefined, named: Assignment): boolean {
  return known?.kind === 'stream' && named.group.name !== '' && !isSameId(idOf(known), idOf(named));
}

/**
 * The servers that `after` takes out while the data stays with others: their copies are not needed. Not so those that an
 * operator drops from a group that has lost its majority; they may have messages that nobody else has.
 */
export function relievedPeers(before: Assignment, after: Assignment): string[] {
  const { peers, desired } = after.group;
  const gone = without(before.group.peers, peers);
  if (gone.length === 0 || !isSameId(idOf(before), idOf(after))) return [];
  const staying = among(holdersOf(before.group), peers).length;
  if (staying === 0) return [];
  return mayLackConfirmed(before.group, staying) ? without(gone, desired?.removed ?? []) : gone;
}
