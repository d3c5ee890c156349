/** Decides whether a sweep deletes an object. That the store does not have its messages is never enough. */

export interface ObjectFacts {
  /** `discarded`: it is in an earlier history that the operator has given up. `other`: any other history has written it. */
  readonly history: 'own' | 'discarded' | 'other';
  /** The stream has a message in its range, or a backup still reads one. */
  readonly isInUse: boolean;
  /**
   * Where it is written that this history has removed every message of the object: in the bucket's record, or only in the store's
   * ledger so far. `operator`: nowhere, but the operator has asked for the deletion.
   */
  readonly evidence: 'record' | 'ledger' | 'operator' | 'none';
  /** It overlaps an object of version 0.8.0, or is one that overlaps another. They may have different messages under one sequence. */
  readonly isAmbiguous: boolean;
  /** A later history has a claim on it, or a server of version 0.8.0 has a lease. */
  readonly isClaimed: boolean;
}

/** Every verdict but `delete` keeps the object. The operator is told of those that are `unexplained` or `claimed`. */
export type Verdict = 'delete' | 'in use' | 'not ours' | 'unexplained' | 'claimed' | 'not recorded';

export function verdictFor({
  history,
  isInUse,
  evidence,
  isAmbiguous,
  isClaimed,
}: ObjectFacts): Verdict {
  if (isInUse) return 'in use';
  if (history === 'other') return 'not ours';
  if (evidence === 'none' || (isAmbiguous && evidence !== 'operator')) return 'unexplained';
  if (isClaimed) return 'claimed';
  return evidence === 'record' || evidence === 'operator' ? 'delete' : 'not recorded';
}
