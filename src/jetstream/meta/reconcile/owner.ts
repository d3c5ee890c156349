/** Whose files these are. Pure; the cases are in plan.test.ts. */
import type { AssetId } from '../../context/owner-file.ts';
import { isSameId } from '../group/asset-id.ts';
import type { Assigned, Facts, Stored, Tenure } from './facts.ts';

export interface Owner {
  readonly id: AssetId;
  /**
   * `proven`: by a record, or by what only the owner can have left. `presumed`: by the name, and nothing speaks
   * against it. `unknown`: `id` has no more than the time in the definition.
   */
  readonly certainty: 'proven' | 'presumed' | 'unknown';
}

const nobody: AssetId = { createdNs: 0n, group: '', sync: '' };

/** `wanted`: what is assigned to this server. */
export function ownerOf(stored: Stored, wanted: Assigned | undefined, facts: Facts): Owner {
  const { recorded, createdNs } = stored;
  const { tenures } = facts;
  // Nobody else has data for it, so files under its name can only be meant for it.
  const heir = wanted !== undefined && !wanted.isShared && !isNew(tenures) ? wanted : undefined;
  if (typeof recorded === 'string') {
    const isTaken = heir !== undefined && !stored.isOtherKind;
    return isTaken ? { id: heir.id, certainty: 'presumed' } : { id: nobody, certainty: 'unknown' };
  }
  if (recorded !== undefined) return { id: recorded, certainty: 'proven' };
  const unknown: Owner = { id: { ...nobody, createdNs }, certainty: 'unknown' };
  if (stored.isOtherKind || stored.isFromBackup) return unknown;
  if (wanted && (wanted.hasGroupFolder || isSameId(wanted.id, unknown.id)))
    return { id: wanted.id, certainty: 'proven' };
  const tenure = tenures.find(wasOpenAtStart) ?? (heir && tenures.at(-1));
  if (tenure === undefined || mayBeOfPredecessor(stored, tenure, tenures)) return unknown;
  return { id: tenure.id, certainty: tenure.id.createdNs === createdNs ? 'proven' : 'presumed' };
}

/** What is assigned now was made while this server looked on. */
export function isNew(tenures: readonly Tenure[]): boolean {
  const last = tenures.at(-1);
  return last?.began === 'created' && last.end === undefined;
}

function wasOpenAtStart({ began, end }: Tenure): boolean {
  return began === 'beforeStart' && end?.isBeforeStart !== true;
}

/** The name had another owner here, and the server may have stopped before it replaced the files. */
function mayBeOfPredecessor(stored: Stored, tenure: Tenure, tenures: readonly Tenure[]): boolean {
  const earlier = tenures.slice(0, tenures.indexOf(tenure));
  if (earlier.every(({ id }) => isSameId(id, tenure.id)) || tenure.isRestored) return false;
  return stored.createdNs < tenure.firstCreatedNs;
}
