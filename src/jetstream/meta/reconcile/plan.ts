/**
 * The next step for one name of a stream or consumer on this server. Pure; plan.test.ts is its table of cases.
 *
 * What must stay true:
 * - Files are deleted only when an op of the meta log has deleted their owner, or moved it off this server.
 *   Even then a stream stays in quarantine for a day if an operator may have put it back (put-back.ts).
 * - Nothing begins empty in the place of files that may be its own. Then it is offline, and an operator decides.
 * - Nor does a stream begin empty when the files of its only replica are missing.
 * - Files of one stream or consumer never serve as those of another.
 */
import { isSameId } from '../group/asset-id.ts';
import type { Departure } from '../group/tombstones.ts';
import type { Assigned, Facts, Stored } from './facts.ts';
import { isNew, type Owner, ownerOf } from './owner.ts';

/** `expired`: an ephemeral consumer without an assignment. */
export type Deletion = Departure | 'expired';

export type Step =
  /** Nothing is to run here; what is stored, if anything, stays as it is. */
  | { readonly action: 'none' }
  | { readonly action: 'keep' }
  | { readonly action: 'create' }
  | { readonly action: 'delete'; readonly because: Deletion }
  | { readonly action: 'quarantine' }
  /** Asks the meta leader to assign it, as it is, to this server. */
  | { readonly action: 'offer' }
  | { readonly action: 'offline'; readonly because: 'unreadable' | 'doubt' | 'missing' }
  /** Until this server has caught up with a meta leader. */
  | { readonly action: 'wait' }
  | { readonly action: 'ask'; readonly about: 'tombstones' | 'holders' };

export function plan(facts: Facts): Step {
  const { stored, assigned } = facts;
  const wanted = assigned?.isHere ? assigned : undefined;
  if (stored === undefined) return planAbsent(wanted, facts);
  if (stored.isFromBackup) return planFromBackup(stored, assigned);
  if (stored.recorded === 'offered') return planOffered(stored, wanted, facts);
  const owner = ownerOf(stored, wanted, facts);
  const departure = departureOf(owner, facts);
  // What runs has seen its own end, even if the name has come back to it since.
  if (stored.isRunning && departure !== undefined) return { action: 'delete', because: departure };
  const isOwn = wanted !== undefined && isSameId(owner.id, wanted.id);
  if (isOwn && owner.certainty === 'proven') return planOwn(stored, wanted, facts);
  if (!stored.isRunning && !facts.isCaughtUp) return { action: 'wait' };
  if (isOwn) return planPresumed(stored, wanted, facts);
  return planForeign(stored, { owner, wanted }, facts);
}

function planAbsent(wanted: Assigned | undefined, { kind, tenures, isCaughtUp }: Facts): Step {
  if (wanted === undefined) return { action: 'none' };
  if (wanted.isOnlyCopy !== true || tenures.at(-1)?.isOfThisRun === true)
    return { action: 'create' };
  // The assignment in the own log may be from before it was created, or deleted.
  if (!isCaughtUp) return { action: 'wait' };
  // A consumer can begin again, because its stream has the messages. That is reported.
  return kind === 'consumer' || wanted.mayBeUncreated === true
    ? { action: 'create' }
    : { action: 'offline', because: 'missing' };
}

/** The meta leader is about to assign it, here or elsewhere. */
function planFromBackup({ createdNs }: Stored, assigned: Assigned | undefined): Step {
  if (assigned === undefined) return { action: 'none' };
  const isOwn = assigned.isHere && assigned.id.createdNs === createdNs;
  return isOwn ? { action: 'keep' } : { action: 'delete', because: 'moved' };
}

/** Nothing but its own assignment ends that: the files stay, whatever else has or had the name. */
function planOffered(stored: Stored, wanted: Assigned | undefined, facts: Facts): Step {
  if (stored.unreadable !== undefined) return { action: 'offline', because: 'unreadable' };
  const isAdopted = wanted?.id.createdNs === stored.createdNs && !wanted.isShared;
  if (isAdopted && !stored.hasUnassignedConsumers) return { action: 'keep' };
  return { action: facts.isCaughtUp ? 'offer' : 'wait' };
}

function planOwn({ unreadable }: Stored, wanted: Assigned, { kind, runsElsewhere }: Facts): Step {
  if (unreadable === undefined) return { action: 'keep' };
  // The state of a consumer comes back from the others.
  if (kind === 'consumer' && wanted.isShared) return { action: 'quarantine' };
  // So does a stream, once another replica is known to run.
  if (wanted.isShared && runsElsewhere === undefined) return { action: 'ask', about: 'holders' };
  if (wanted.isShared && runsElsewhere) return { action: 'quarantine' };
  return { action: 'offline', because: 'unreadable' };
}

/** Files without a record that are older than their assignment may be what a crash has left of a predecessor. */
function planPresumed(stored: Stored, wanted: Assigned, facts: Facts): Step {
  const id = { createdNs: stored.createdNs, group: '', sync: '' };
  const isExplained = stored.recorded === 'detached' || facts.tenures.at(-1)?.isRestored === true;
  if (isExplained || id.createdNs >= wanted.id.createdNs) return planOwn(stored, wanted, facts);
  if (facts.tombstoneOf(id) === 'removed') {
    // Not so with a stream: nats-server may have restored it with the time of the one that was deleted.
    if (facts.kind === 'consumer') return { action: 'delete', because: 'removed' };
    return planForeign(stored, { owner: { id, certainty: 'unknown' }, wanted }, facts);
  }
  if (!facts.hasAskedForTombstones) return { action: 'ask', about: 'tombstones' };
  return planOwn(stored, wanted, facts);
}

/** The files are not known to be those of `wanted`. */
function planForeign(
  stored: Stored,
  { owner, wanted }: { owner: Owner; wanted: Assigned | undefined },
  facts: Facts,
): Step {
  const departure = departureOf(owner, facts) ?? facts.tombstoneOf(owner.id);
  if (departure === undefined) {
    if (stored.isEphemeral) return { action: 'delete', because: 'expired' };
    if (!facts.hasAskedForTombstones) return { action: 'ask', about: 'tombstones' };
  }
  const removal: Step =
    departure === undefined ? { action: 'quarantine' } : { action: 'delete', because: departure };
  if (wanted === undefined) {
    // Perhaps only the key is wrong, and nothing is in its way.
    const isLeftAlone = stored.unreadable !== undefined && facts.tenures.length === 0;
    return isLeftAlone && departure === undefined ? { action: 'none' } : removal;
  }
  if (cannotBeOwn(stored, { owner, departure }, facts)) return removal;
  if (wanted.isShared && facts.runsElsewhere === undefined)
    return { action: 'ask', about: 'holders' };
  if (wanted.isShared && facts.runsElsewhere === true) return removal;
  return { action: 'offline', because: 'doubt' };
}

/** Whether it is certain that what is assigned has never had these files. */
function cannotBeOwn(
  { isRunning }: Stored,
  { owner, departure }: { owner: Owner; departure: Departure | undefined },
  { tenures }: Facts,
): boolean {
  if (isRunning || isNew(tenures)) return true;
  if (owner.certainty === 'unknown') return false;
  // What was assigned before the start may have run on them, under a nats-server that knows no owner file.
  return departure !== undefined || tenures.at(-1)?.began !== 'beforeStart';
}

/** As this server has seen it itself. */
function departureOf({ id }: Owner, { tenures }: Facts): Departure | undefined {
  for (const { id: held, end } of tenures) {
    if (end !== undefined && end.how !== 'unexplained' && isSameId(held, id)) return end.how;
  }
  return undefined;
}
