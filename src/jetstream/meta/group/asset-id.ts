/** Whether two assignments, or an assignment and files, are about the same stream or consumer. */
import { parseRfc3339 } from '../../../base/rfc3339.ts';
import type { AssetId } from '../../context/owner-file.ts';
import { holdersOf } from '../place/peer-sets.ts';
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

/** The servers that `after` takes out while one that held the data stays: their copies are not needed. */
export function relievedPeers(before: Assignment, after: Assignment): string[] {
  const { peers } = after.group;
  const gone = before.group.peers.filter((peer) => !peers.includes(peer));
  if (gone.length === 0 || !isSameId(idOf(before), idOf(after))) return [];
  return holdersOf(before.group).some((peer) => peers.includes(peer)) ? gone : [];
}
