/**
 * Decides whether files that the plan deletes may be a copy that an operator has put back after a wrong delete.
 * Such a store looks exactly like that of a server that was away, so both are treated alike. This is pure, and its
 * cases are in put-back.test.ts.
 */
import { isSameId } from '../group/asset-id.ts';
import type { Facts } from './facts.ts';
import { ownerOf } from './owner.ts';
import type { Deletion } from './plan.ts';

/** False if the files can be deleted at once. */
export function mayBePutBack(facts: Facts, because: Deletion): boolean {
  const { stored, assigned, tenures } = facts;
  if (stored === undefined) return false;
  const { id } = ownerOf(stored, assigned?.isHere ? assigned : undefined, facts);
  const livesElsewhere = because === 'moved' && assigned !== undefined && isSameId(assigned.id, id);
  if (livesElsewhere) return false;
  // Files are put back while the server is stopped, so they cannot undo a delete that came after it had caught up.
  const end = tenures.find((tenure) => isSameId(tenure.id, id))?.end;
  return end?.isAfterConfirmed !== true;
}
