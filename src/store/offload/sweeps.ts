/**
 * The leader collects the facts about each object, and deletes one when deletion-rule.ts has allowed that in two sweeps in a row.
 * Every replica also looks for stubs whose objects have disappeared, so that the operator learns of it before a reader does.
 */
import { invariant } from '../../base/invariant.ts';
import { isOfLineage } from '../lineage.ts';
import { RangeSet, type SequenceRange } from '../range-set.ts';
import { StoredMsg } from '../stored-msg.ts';
import { everything } from '../stream-store.ts';
import { type Folder, listFolder, rangeOfKey, stampOf } from './bucket-keys.ts';
import { deleteEach } from './delete-each.ts';
import { type ObjectFacts, type Verdict, verdictFor } from './deletion-rule.ts';
import type { HistoryGuard } from './history-guard.ts';
import { inspectObject } from './inspect-object.ts';
import type { MissingObjects } from './missing-objects.ts';
import type { StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';
import { isLeaseOf, type Lease, readLeases } from './old-leases.ts';

/** Objects that the stream has no messages of, and that are not deleted. */
export interface KeptObjects extends SequenceRange {
  readonly count: number;
  /** Who still needs them. Empty if there is no evidence that their messages were removed. */
  readonly claimant: string;
}

interface Surroundings {
  /** By history. */
  readonly folders: ReadonlyMap<string, Folder>;
  readonly leases: readonly Lease[];
  readonly ambiguous: ReadonlySet<StreamObject>;
}

/** A replica that is being filled sweeps soon afterwards, which shows whether it can read its new stubs. */
const behindMs = 2000;
/** Within so many intervals, followers have added their evidence, and the leases of upgraded servers are gone. */
const reportAfterSweeps = { unexplained: 2.5, claimed: 4.5 };

export class Sweeps {
  kept: KeptObjects | undefined;
  private readonly context: OffloadContext;
  private readonly guard: HistoryGuard;
  private readonly missing: MissingObjects;
  private readonly verdicts = new WeakMap<StreamObject, { verdict: Verdict; sinceMs: number }>();
  private readonly contents = new WeakMap<StreamObject, RangeSet>();
  private readonly released = new WeakSet<StreamObject>();

  constructor(context: OffloadContext, guard: HistoryGuard, missing: MissingObjects) {
    this.context = context;
    this.guard = guard;
    this.missing = missing;
  }

  /** Resolves with the time until the next sweep. */
  async run(): Promise<number> {
    const { host, owner, objects, store } = this.context;
    const { guard } = this;
    const soonMs = Math.min(behindMs, host.rules.sweepIntervalMs);
    if (owner.role === 'behind') return soonMs;
    await store.local.classify();
    await objects.refresh();
    await this.missing.search();
    objects.remove(objects.all.filter((one) => !one.isListed && !this.isInUse(one)));
    guard.records.prune();
    const folder = await guard.confirm(() =>
      owner.role === 'leader' ? guard.recordDueMs() <= 0 : guard.records.isLeftOut(),
    );
    if (folder === undefined) return owner.role === 'leader' ? soonMs : host.rules.sweepIntervalMs;
    const around = await this.lookAround(folder);
    if (await owner.confirmLeader()) await this.deleteDue(around);
    return host.rules.sweepIntervalMs;
  }

  /** The operator gives up the unexplained objects within a range. Returns their number. */
  release(range: SequenceRange): number {
    const { objects, store } = this.context;
    const given = objects.all.filter(
      (one) =>
        this.verdicts.get(one)?.verdict === 'unexplained' &&
        range.first <= one.first &&
        one.last <= range.last &&
        !this.isInUse(one),
    );
    for (const object of given) this.released.add(object);
    store.ledger.learn(given);
    if (given.length > 0) this.kept = undefined;
    return given.length;
  }

  private async lookAround(own: Folder): Promise<Surroundings> {
    const { host, owner, objects, signal } = this.context;
    const { bucket, clock, server } = host;
    const folders = new Map([[owner.lineage.history, own]]);
    for (const { history } of owner.lineage.ancestors)
      folders.set(history, await listFolder(bucket, history, signal));
    const leases: Lease[] = [];
    for (const lease of await readLeases(bucket, own.leases, signal)) {
      // A process in this place has handed its store to this one, unless it still renews its lease.
      const endMs =
        server && isLeaseOf(server.place, lease.key) ? lease.overdueMs : lease.expiresMs;
      if (endMs > clock.nowMs()) leases.push(lease);
      // The leader may still need them to find out whether its store is a copy.
      else if (owner.lineage.foundAt === '') await bucket.delete(lease.key, signal);
    }
    return {
      folders,
      leases,
      ambiguous: findAmbiguous(objects.all.filter(({ isOurs }) => isOurs)),
    };
  }

  private async deleteDue(around: Surroundings): Promise<void> {
    const { host, objects, store } = this.context;
    const due: StreamObject[] = [];
    const kept = { unexplained: [] as StreamObject[], claimed: [] as StreamObject[] };
    for (const [i, object] of objects.all.entries()) {
      if (i % 2000 === 1999) await store.turns.next();
      const verdict = verdictFor(await this.factsOf(object, around));
      const sweeps = this.noteVerdict(object, verdict) / host.rules.sweepIntervalMs;
      // The repetition of a failed sweep does not count as the second one.
      if (verdict === 'delete' && sweeps > 0.9) due.push(object);
      if (
        (verdict === 'unexplained' || verdict === 'claimed') &&
        sweeps > reportAfterSweeps[verdict]
      )
        kept[verdict].push(object);
    }
    const [claimed] = kept.claimed;
    this.kept =
      summaryOf(kept.unexplained, '') ??
      (claimed && summaryOf(kept.claimed, this.claimantOf(claimed, around)!));
    await this.delete(due, around);
  }

  /** Returns for how long the object has had this verdict. */
  private noteVerdict(object: StreamObject, verdict: Verdict): number {
    const nowMs = this.context.host.clock.monotonicMs();
    const known = this.verdicts.get(object);
    if (known?.verdict === verdict) return nowMs - known.sinceMs;
    this.verdicts.set(object, { verdict, sinceMs: nowMs });
    return 0;
  }

  private async factsOf(object: StreamObject, around: Surroundings): Promise<ObjectFacts> {
    const isOwn = object.isOurs && object.history === this.context.owner.lineage.history;
    const history = isOwn
      ? 'own'
      : around.folders.get(object.history)?.isDiscarded
        ? 'discarded'
        : 'other';
    const isInUse = this.isInUse(object);
    return {
      history,
      isInUse,
      evidence: isInUse || history === 'other' ? 'none' : await this.evidenceFor(object),
      isAmbiguous: around.ambiguous.has(object),
      isClaimed: this.claimantOf(object, around) !== undefined,
    };
  }

  private isInUse(range: SequenceRange): boolean {
    const { store } = this.context;
    return (
      (store.nextLive(range.first) || store.lastSequence + 1) <= range.last ||
      store.keepsRemoved(range)
    );
  }

  private async evidenceFor(object: StreamObject): Promise<ObjectFacts['evidence']> {
    if (this.released.has(object)) return 'operator';
    const messages = await this.messagesOf(object);
    if (!this.context.store.ledger.removed.hasAll(messages)) return 'none';
    const record = this.guard.records.own;
    return record?.removed.hasAll(messages) && !record.replaced.hasAny(object)
      ? 'record'
      : 'ledger';
  }

  /** Its range may include sequences that the stream never had, as in a filtered mirror. Only a download shows that. */
  private async messagesOf(object: StreamObject): Promise<Iterable<SequenceRange>> {
    const { removed } = this.context.store.ledger;
    if (!this.contents.has(object) && removed.hasAny(object) && !removed.hasAll([object])) {
      const { contents, fault } = await inspectObject(this.context, object);
      if (fault === undefined) this.contents.set(object, contents);
    }
    return this.contents.get(object) ?? [object];
  }

  private claimantOf(object: StreamObject, { folders, leases }: Surroundings): string | undefined {
    const { history } = this.context.owner.lineage;
    const claim = folders
      .get(object.history)
      ?.claims.find(({ by, through }) => by !== history && object.first <= through);
    return claim ? `the history ${claim.by}` : leases[0]?.name;
  }

  private async delete(due: readonly StreamObject[], around: Surroundings): Promise<void> {
    const { host, objects, signal } = this.context;
    const deleted: StreamObject[] = [];
    const remove = async (object: StreamObject): Promise<void> => {
      await this.assertDeletable(object.key, around);
      await host.bucket.delete(object.key, signal);
      deleted.push(object);
    };
    await deleteEach(due, remove).finally(() => objects.remove(deleted));
  }

  /** It goes by the key and by a read of the stream, and not by the facts that have led to the verdict. */
  private async assertDeletable(key: string, { folders }: Surroundings): Promise<void> {
    const {
      owner: { lineage },
      store: { heads, ledger },
    } = this.context;
    const [stamp, range, msg] = [stampOf(key), rangeOfKey(key)!, new StoredMsg()];
    invariant(
      stamp.history === lineage.history
        ? isOfLineage(lineage, stamp)
        : folders.get(stamp.history)?.isDiscarded === true,
      'a deleted object belongs to this history, or to one that was discarded',
    );
    invariant(ledger.removed.hasAny(range), 'the stream has removed messages of a deleted object');
    while (heads.readNext(range.first, everything, msg) === 'cold')
      await heads.warmNext(range.first, everything);
    invariant(
      heads.readNext(range.first, everything, msg) !== 'ok' || msg.sequence > range.last,
      'the stream has no message of a deleted object',
    );
  }
}

/** The objects are sorted by their first sequence. */
function findAmbiguous(objects: readonly StreamObject[]): Set<StreamObject> {
  const ambiguous = new Set<StreamObject>();
  for (const [i, one] of objects.entries()) {
    for (let j = i + 1; j < objects.length && objects[j]!.first <= one.last; j++)
      if (one.token === undefined || objects[j]!.token === undefined)
        ambiguous.add(one).add(objects[j]!);
  }
  return ambiguous;
}

function summaryOf(objects: readonly StreamObject[], claimant: string): KeptObjects | undefined {
  const [oldest] = objects;
  return (
    oldest && {
      first: oldest.first,
      last: RangeSet.of(objects).last,
      count: objects.length,
      claimant,
    }
  );
}
