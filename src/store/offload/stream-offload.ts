/** Puts the offloading of one stream together. README.md in this folder describes the parts. */

import { FewAtATime } from '../../base/few-at-a-time.ts';
import type { Chore } from '../../platform/chore.ts';
import { within } from '../../platform/waits.ts';
import type { ListedObject } from '../../s3/bucket.ts';
import type { OffloadStore } from '../file/offload-store.ts';
import type { SequenceRange } from '../range-set.ts';
import { BlockMoves, dueBlocks } from './block-moves.ts';
import { Flushes } from './flushes.ts';
import { HistoryGuard } from './history-guard.ts';
import { MissingObjects } from './missing-objects.ts';
import { ObjectCache } from './object-cache.ts';
import { ObjectList } from './object-list.ts';
import { ObjectReads } from './object-reads.ts';
import { offloadChore } from './offload-chore.ts';
import type { OffloadContext, OffloadHost, OffloadOwner, SharedLimits } from './offload-context.ts';
import { ReadSlots } from './read-slots.ts';
import { ReadyStubs } from './ready-stubs.ts';
import { type KeptObjects, Sweeps } from './sweeps.ts';
import { parallel, Uploads } from './uploads.ts';

/** A stream that stops waits this long for its last record. */
const lastRecordMs = 1000;

export function sharedLimits(cache = new ObjectCache()): SharedLimits {
  return {
    cache,
    stubs: new ReadyStubs(),
    reads: new ReadSlots(64),
    uploads: new FewAtATime(parallel),
    conversions: new FewAtATime(parallel),
    listings: new FewAtATime(8),
  };
}

export interface BucketStatus {
  /** The size of the stream's objects. */
  readonly bucketBytes: number;
  /** The size of the messages that are not uploaded yet. */
  readonly waitingBytes: number;
  /** What does not work now. */
  readonly error: string | undefined;
  /** Describes a stub that no object matches. */
  readonly missing: string | undefined;
  /** The sequences of the object that should have it. */
  readonly missingRange: SequenceRange | undefined;
  /** Only the leader reports these two. */
  readonly oldHistories: readonly string[];
  readonly kept: KeptObjects | undefined;
}

export class StreamOffload {
  readonly reads: ObjectReads;
  readonly flushes: Flushes;
  readonly missing: MissingObjects;
  private readonly stopping = new AbortController();
  private readonly context: OffloadContext;
  private readonly uploads: Uploads;
  private readonly moves: BlockMoves;
  private readonly sweeps: Sweeps;
  private readonly sweeping: Chore;
  private readonly guard: HistoryGuard;
  private moving: readonly Chore[] = [];

  /** From now on, the store can read the messages of its stubs. */
  constructor(host: OffloadHost, shared: SharedLimits, store: OffloadStore, owner: OffloadOwner) {
    const { signal } = this.stopping;
    const list = (history: string, after?: string): Promise<ListedObject[]> =>
      shared.listings.run(
        () => host.bucket.list(`${history}/`, signal, after && `${history}/${after}`),
        signal,
      );
    const objects = new ObjectList(owner.lineage, list, store.turns, () => this.wake());
    const context = { host, shared, store, owner, objects, signal };
    this.context = context;
    this.reads = new ObjectReads(context);
    this.guard = new HistoryGuard(
      context,
      (through) => owner.direction === 'disk' || this.uploads.isUploaded(through),
    );
    this.uploads = new Uploads(context, this.guard);
    this.moves = new BlockMoves(context, (isEqual) => {
      this.uploads.onCompared(isEqual);
      this.wake();
    });
    this.missing = new MissingObjects(context, this.reads, this.uploads);
    this.flushes = new Flushes(context, {
      guard: this.guard,
      uploads: this.uploads,
      missing: this.missing,
    });
    this.sweeps = new Sweeps(context, this.guard, this.missing);
    this.sweeping = offloadChore(context, 'the sweep', () => this.sweeps.run());
    store.whole.source = this.reads;
  }

  /** Begins to move messages and to delete objects. */
  start(): void {
    if (this.moving.length > 0) return;
    this.moving = Array.from({ length: parallel })
      .flatMap(() => [
        offloadChore(this.context, 'uploading', () => this.uploads.run()),
        offloadChore(this.context, 'moving messages', () => this.moves.run()),
      ])
      .concat(offloadChore(this.context, 'keeping the record', () => this.guard.run()));
    this.sweeping.wake();
    this.wake();
  }

  /** The credentials or keys may have changed, so whatever has failed is tried again. */
  onReload(): void {
    for (const object of this.context.objects.all)
      if (object.rejection === 'key') object.rejection = undefined;
    this.uploads.onCompared(true);
    this.reads.onReload();
    if (this.moving.length > 0) for (const chore of [...this.moving, this.sweeping]) chore.hurry();
  }

  onLineage(): void {
    this.context.objects.follow(this.context.owner.lineage);
  }

  unrecorded(): Iterable<SequenceRange> {
    return this.guard.records.unrecorded();
  }

  /** Looks for missing objects now, as the next sweep would. Resolves with what it has found, and rejects in an outage. */
  async findMissing(): Promise<string | undefined> {
    const { store, objects } = this.context;
    await store.local.classify();
    await objects.refresh();
    if (await this.missing.search()) return undefined;
    const { missing } = this.status();
    if (missing !== undefined) return missing;
    throw new Error(this.reads.error ?? 'the listing of the bucket lacks objects of the stream');
  }

  /** See `Sweeps.release`. */
  release(range: SequenceRange): number {
    const count = this.sweeps.release(range);
    this.sweeping.wake();
    return count;
  }

  /** Hot. The messages or the settings of the stream have changed. */
  wake(): void {
    for (const chore of this.moving) chore.wake();
  }

  /** The size of the blocks that wait to leave the disk. */
  get dueBytes(): number {
    return dueBlocks(this.context).reduce((sum, block) => sum + block.bytes, 0);
  }

  get uploadMs(): number {
    return this.uploads.uploadMs;
  }

  /** An error keeps blocks on disk. */
  get isFailing(): boolean {
    return this.moving.some(({ error }) => error !== undefined) || this.uploads.isResting;
  }

  status(): BucketStatus {
    const { objects, owner } = this.context;
    const { missing } = this.reads;
    const errors = [...this.moving, this.reads, this.moves, this.sweeping, this.uploads].map(
      ({ error }) => error,
    );
    return {
      bucketBytes: objects.bytes,
      waitingBytes: owner.direction === 'disk' ? 0 : this.uploads.waitingBytes,
      error: errors.find((error) => error !== undefined),
      missing: missing && `message ${missing.sequence} cannot be read: ${missing.reason}`,
      missingRange: missing && this.missing.rangeAround(missing.sequence),
      oldHistories: owner.role === 'leader' ? this.guard.old.reported : [],
      kept: owner.role === 'leader' ? this.sweeps.kept : undefined,
    };
  }

  /** Cancels all requests, and resolves when nothing uses the store any more. */
  async stop(): Promise<void> {
    this.stopping.abort();
    await Promise.all([...this.moving, this.sweeping].map((chore) => chore.stop()));
  }

  /** Stops, and tries to record the last removals, because this store may be the only one that knows of them. */
  async leave(): Promise<void> {
    const { host, owner, store } = this.context;
    const { records } = this.guard;
    const isDue =
      this.guard.confirmed === owner.lineage.history &&
      owner.role !== 'behind' &&
      this.guard.mayRecordPresent &&
      records.firstUnrecorded > 0;
    const last = isDue ? records.prepare() : undefined;
    await this.stop();
    if (last === undefined) return;
    const giveUp = new AbortController();
    const writing = store
      .makeDurable()
      .then(() => host.bucket.put(last.key, last.bytes, giveUp.signal));
    await within(host.timers, lastRecordMs, writing).catch(() => {});
    giveUp.abort();
  }
}
