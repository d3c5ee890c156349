/**
 * Whether the meta group of a leaf node is that of its hub. Two groups have the one name `_meta_`, so they must never hear
 * each other: nothing of JetStream crosses the connection before this is known. Pure.
 */

/** `own`: its cluster has a meta group of its own, and keeps it. */
export type Extension = 'undecided' | 'extends' | 'own';

/** `inside`: of this cluster, or of one that a gateway leads to. */
export type Side = 'inside' | 'outside' | 'unknown';

export interface ExtensionFacts {
  /** Undefined: no hub is connected in the system account. */
  readonly hubDomain: 'same' | 'other' | undefined;
  /** Of the meta group; none while its log is empty. */
  readonly members: readonly Side[];
  readonly leader: Side;
  /** It has followed a leader of the hub before this start. */
  readonly hasExtended: boolean;
  /** A meta leader of this cluster would have been heard by now. */
  readonly hasListened: boolean;
}

export function extensionOf(facts: ExtensionFacts): Extension {
  const { hubDomain, members, leader, hasExtended, hasListened } = facts;
  const isNew = members.length === 0;
  if (leader === 'inside' || (!isNew && members.every((side) => side === 'inside'))) return 'own';
  if (hubDomain === undefined) return 'undecided';
  // With the hub's log it would campaign among the hub's members.
  if (hubDomain === 'other') return hasExtended && !isNew ? 'undecided' : 'own';
  if (isNew) return hasListened ? 'extends' : 'undecided';
  return hasExtended || members.includes('outside') ? 'extends' : 'undecided';
}
