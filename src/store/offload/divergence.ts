/** Finds out whether the folder of a stream's history has anything that this store has not been through, and how its lineage changes then. */
import {
  type Ancestor,
  fork,
  historiesOf,
  isOfLineage,
  type Lineage,
  type Stamp,
} from '../lineage.ts';
import type { Folder } from './bucket-keys.ts';
import { type Inspection, inspectObject } from './inspect-object.ts';
import type { StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';
import { isUsedElsewhere } from './old-leases.ts';
import { readOwner } from './owner-object.ts';
import type { Records } from './records.ts';

export interface LineageChange {
  readonly next: Lineage;
  /** Why it forks, if it does. */
  readonly reason?: string | undefined;
}

/** What the bucket had at one time. */
export interface BucketView {
  readonly folder: Folder;
  readonly objects: readonly StreamObject[];
}

const isForeign = ({ owner, store }: OffloadContext, stamp: Stamp): boolean =>
  stamp.history === owner.lineage.history &&
  (stamp.last > store.lastSequence || !isOfLineage(owner.lineage, stamp));

const foreignObjects = (context: OffloadContext, { objects }: BucketView): StreamObject[] =>
  objects.filter(
    (one) =>
      one.isListed &&
      (!one.isOurs || one.last > context.store.lastSequence) &&
      isForeign(context, one),
  );

const otherMessages = 'the bucket has messages that this store never had';

/** Resolves with undefined if the store continues the history. A replica that merely lags gets a reason too. */
export async function findDivergence(
  context: OffloadContext,
  view: BucketView,
  records: Records,
): Promise<string | undefined> {
  const { folder } = view;
  if (folder.isDiscarded) return 'its history was discarded';
  if (folder.records.some((one) => isForeign(context, one)))
    return 'the bucket has the record of a state that this store never had';
  if (!(await records.merge(folder.records)))
    return 'this store has messages that the bucket records as removed';
  return foreignObjects(context, view).length > 0 ? otherMessages : undefined;
}

/** Only for a leader that has applied all that any replica had when the view was taken. Undefined: the lineage stays. */
export async function nextLineage(
  context: OffloadContext,
  view: BucketView,
  records: Records,
): Promise<LineageChange | undefined> {
  const { lineage } = context.owner;
  const isOther =
    lineage.isAssumed &&
    (
      await inspectNewest(
        context,
        view.objects.filter(({ isOurs }) => isOurs),
      )
    )?.differs === true;
  const reason = isOther
    ? otherMessages
    : ((await doubtOfAssumed(context, view.folder)) ??
      (await findDivergence(context, view, records)));
  if (reason === undefined)
    return lineage.isAssumed ? { next: { ...lineage, isAssumed: false, foundAt: '' } } : undefined;
  if (reason === otherMessages && (await wasDowngraded(context, view)))
    return { next: { ...lineage, epochs: [] } };
  return { next: fork(lineage, ancestorsOf(context, view, !isOther), context.host.random), reason };
}

/** A store without a lineage is new, comes from version 0.8.0, or has lost that file. */
async function doubtOfAssumed(
  { owner, host, signal }: OffloadContext,
  { claims, leases }: Folder,
): Promise<string | undefined> {
  if (!owner.lineage.isAssumed) return undefined;
  if (claims.length > 0) return 'the bucket has later histories that this store does not know';
  const { foundAt, history } = owner.lineage;
  const isCopy = isUsedElsewhere(foundAt, leases, await readOwner(host.bucket, history, signal));
  return isCopy ? 'its objects were used from another host or directory' : undefined;
}

/** Version 0.8.0 has run this same store for a while, and has not signed its objects. */
async function wasDowngraded(context: OffloadContext, view: BucketView): Promise<boolean> {
  const { owner, store } = context;
  const foreign = foreignObjects(context, view);
  if (
    owner.lineage.isAssumed ||
    foreign.some(({ token, last }) => token !== undefined || last > store.lastSequence)
  )
    return false;
  const found = await inspectNewest(context, foreign);
  return found !== undefined && !found.differs && found.equal.size > 0;
}

/** Two streams that have diverged never agree again, so the newest object with common sequences is enough. */
async function inspectNewest(
  context: OffloadContext,
  objects: readonly StreamObject[],
): Promise<Inspection | undefined> {
  const newest = objects.findLast((one) => context.store.hasAny(one));
  return newest && inspectObject(context, newest);
}

function ancestorsOf(
  context: OffloadContext,
  { folder, objects }: BucketView,
  isInherited: boolean,
): Ancestor[] {
  const { lineage } = context.owner;
  const lastStub =
    context.store.blocks.findLast(({ isOffloaded, msgs }) => isOffloaded !== false && msgs > 0)
      ?.lastSequence ?? 0;
  const through = objects.reduce(
    (most, one) => (one.isOurs && !isForeign(context, one) ? Math.max(most, one.last) : most),
    lastStub,
  );
  // If the lineage was lost, the stubs may belong to any of the later histories.
  const later = [...new Set(folder.claims.map(({ by }) => by))]
    .filter((history) => !historiesOf(lineage).includes(history))
    .map((history) => ({ history, through: lineage.isAssumed ? lastStub : 0, isInherited: false }));
  return [{ history: lineage.history, through, isInherited }, ...later];
}
