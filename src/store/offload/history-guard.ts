/**
 * Stands before everything that writes or deletes in the bucket. It confirms that this store continues the history in its folder, has
 * the leader fork if it does not, and keeps the record and the owner object of the history up to date.
 */
import { FewAtATime } from '../../base/few-at-a-time.ts';
import { type Folder, listFolder, ownerKey } from './bucket-keys.ts';
import { type BucketView, findDivergence, nextLineage } from './divergence.ts';
import type { OffloadContext } from './offload-context.ts';
import { OldHistories } from './old-histories.ts';
import type { OwnerObject } from './owner-object.ts';
import { type PreparedRecord, Records } from './records.ts';
import { putJson } from './small-objects.ts';

/** A server that may not write yet asks again after this time. */
export const unconfirmedMs = 1000;
/** A leader looks so often in a sweep interval. So it claims its objects before a copy of its store can delete them. */
const looksPerSweep = 3;

export class HistoryGuard {
  readonly records: Records;
  readonly old: OldHistories;
  /** The history that this store was last found to continue. */
  confirmed = '';
  private readonly context: OffloadContext;
  private readonly line = new FewAtATime(1);
  /** Whether all messages up to a sequence are uploaded, or need not be. */
  private readonly isUploaded: (through: number) => boolean;
  /**
   * Where messages replace others, a record must not remove a value whose successor is not in the bucket. So it describes the stream
   * before an upload, and is written when the objects have reached that state.
   */
  private draft: PreparedRecord | undefined;
  /** The history for which the leader has last done its regular work, and when that is due again. */
  private looked = { history: '', nextMs: 0 };

  constructor(context: OffloadContext, isUploaded: (through: number) => boolean) {
    this.context = context;
    this.isUploaded = isUploaded;
    this.records = new Records(context);
    this.old = new OldHistories(context);
  }

  /**
   * Resolves with the folder if this server may write there, and then also writes a record if `wantsRecord` says so. Rejects if the
   * bucket or the disk fails.
   */
  confirm(wantsRecord: () => boolean): Promise<Folder | undefined> {
    return this.line.run(async () => {
      const folder = await this.check();
      if (folder === undefined) return undefined;
      this.confirmed = this.context.owner.lineage.history;
      if (wantsRecord()) await this.writeRecord();
      return folder;
    }, this.context.signal);
  }

  private async writeRecord(): Promise<void> {
    const prepared = this.mayRecordPresent ? this.records.prepare() : this.ripeDraft;
    if (prepared === undefined) return;
    await this.records.write(prepared);
    if (this.draft !== undefined && this.draft.record.last <= prepared.record.last)
      this.draft = undefined;
  }

  get mayRecordPresent(): boolean {
    const { owner, store } = this.context;
    return !owner.replacesMessages || this.isUploaded(store.lastSequence);
  }

  private get ripeDraft(): PreparedRecord | undefined {
    const { draft } = this;
    return draft?.record.lineage === this.context.owner.lineage &&
      this.isUploaded(draft.record.last)
      ? draft
      : undefined;
  }

  /** Returns the sequence up to which messages have to be uploaded before the present state can be recorded. */
  makeDraft(): number {
    if (this.context.owner.replacesMessages) this.draft = this.records.prepare();
    return this.context.store.lastSequence;
  }

  private async check(): Promise<Folder | undefined> {
    const { host, owner, objects, shared, store, signal } = this.context;
    if (!owner.mayWrite()) return undefined;
    const { lineage } = owner;
    await store.local.classify();
    if (!objects.isKnown) await objects.refresh();
    const folder = await shared.listings.run(
      () => listFolder(host.bucket, lineage.history, signal),
      signal,
    );
    const view = { folder, objects: objects.all };
    const isInDoubt =
      (lineage.isAssumed && owner.role === 'leader') ||
      (await findDivergence(this.context, view, this.records)) !== undefined;
    if (isInDoubt && !(await this.resolve(view))) return undefined;
    return owner.lineage === lineage && objects.isKnown && owner.mayWrite() ? folder : undefined;
  }

  /** Resolves with true if the store had only lagged. */
  private async resolve(view: BucketView): Promise<boolean> {
    const { owner, store } = this.context;
    const { lineage } = owner;
    if (!(await owner.confirmLeader())) return false;
    await store.settled();
    const change = await nextLineage(this.context, view, this.records);
    if (change !== undefined && owner.lineage === lineage && owner.role === 'leader')
      owner.changeLineage(change.next, change.reason);
    return change === undefined;
  }

  /** The record comes first, so that a restore finds no more messages than the limits of the stream allow. */
  async beforeUpload(): Promise<boolean> {
    const {
      records,
      context: { owner },
    } = this;
    if (!(await this.confirm(() => records.isOutdated && records.restMs(true) <= 0))) return false;
    if (this.draft?.record.lineage !== owner.lineage) this.makeDraft();
    return true;
  }

  /** A stream that has uploaded nothing leaves nothing in the bucket. */
  private get isInBucket(): boolean {
    const { objects, owner } = this.context;
    return (
      objects.all.length > 0 || this.records.own !== undefined || owner.lineage.ancestors.length > 0
    );
  }

  /** The time until the leader writes a record without an upload. */
  recordDueMs(): number {
    const { objects } = this.context;
    const { records } = this;
    const isNews = records.isOutdated || records.own?.uploaded !== objects.lastSequence;
    const isHeld = !this.mayRecordPresent && this.ripeDraft === undefined;
    return this.isInBucket && isNews && !isHeld ? records.restMs(false) : Number.POSITIVE_INFINITY;
  }

  /** The regular work of a leader. Resolves with the time until it is due again. */
  async run(): Promise<number> {
    const { owner, host } = this.context;
    if (!owner.mayWrite()) return unconfirmedMs;
    if (owner.role !== 'leader') return Number.POSITIVE_INFINITY;
    const { history } = owner.lineage;
    const known = this.isInBucket ? history : '';
    const lookMs =
      this.looked.history === known ? this.looked.nextMs - host.clock.monotonicMs() : 0;
    const waitMs = Math.min(lookMs, this.recordDueMs());
    if (waitMs > 0) return waitMs;
    if ((await this.confirm(() => this.recordDueMs() <= 0)) === undefined) return unconfirmedMs;
    if (lookMs <= 0) await this.look(history);
    return 0;
  }

  private async look(history: string): Promise<void> {
    const { host, store, signal } = this.context;
    const { clock, rules, server } = host;
    const { isInBucket } = this;
    const intervalMs = Math.ceil(Math.min(rules.sweepIntervalMs, rules.deleteAfterMs));
    const nextMs = clock.monotonicMs() + intervalMs / looksPerSweep;
    if (server !== undefined) {
      if (this.looked.history !== history) await store.makeDurable();
      await this.old.update(isInBucket);
      const renewedMs = Math.floor(clock.nowMs());
      const name = `the server at ${server.place}${server.cluster && ` in the cluster ${server.cluster}`}`;
      const self: OwnerObject = {
        name,
        place: server.place,
        serial: this.context.owner.lineage.serial,
        renewedMs,
        overdueMs: renewedMs + intervalMs,
      };
      if (isInBucket) await putJson(host.bucket, ownerKey(history), self, signal);
    }
    this.looked = { history: isInBucket ? history : '', nextMs };
  }
}
