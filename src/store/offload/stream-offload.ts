/** Puts the offloading of one stream together. README.md in this folder describes the parts. */

import { FewAtATime } from '../../base/few-at-a-time.ts';
import type { ListedObject } from '../../s3/bucket.ts';
import type { OffloadParts } from '../file/assemble-store.ts';
import { BlockMoves, dueBlocks } from './block-moves.ts';
import { Chore } from './chore.ts';
import { Leases } from './leases.ts';
import { ObjectCache } from './object-cache.ts';
import { ObjectList } from './object-list.ts';
import { ObjectReads } from './object-reads.ts';
import type { OffloadContext, OffloadHost, OffloadOwner, SharedLimits } from './offload-context.ts';
import { Sweeps } from './sweeps.ts';
import { Trails } from './trails.ts';
import { Uploads } from './uploads.ts';

/** A server runs this many uploads, and this many conversions, at a time. One stream may use them all. */
const parallel = 2;

export function sharedLimits(): SharedLimits {
  return {
    cache: new ObjectCache(),
    trails: new Trails(),
    reads: new FewAtATime(32),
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
}

export class StreamOffload {
  private readonly stopping = new AbortController();
  private readonly context: OffloadContext;
  private readonly reads: ObjectReads;
  private readonly uploads: Uploads;
  private readonly moves: BlockMoves;
  private readonly sweeps: Sweeps;
  private readonly sweeping: Chore;
  private readonly leases: Leases;
  private readonly leasing: Chore;
  private moving: readonly Chore[] = [];

  /** From now on, the store can read the messages of its stubs. */
  constructor(host: OffloadHost, shared: SharedLimits, store: OffloadParts, owner: OffloadOwner) {
    const { signal } = this.stopping;
    const folder = `${owner.id}/`;
    const list = (after?: string): Promise<ListedObject[]> =>
      shared.listings.run(() => host.bucket.list(folder, signal, after && folder + after), signal);
    const objects = new ObjectList(list, store.core.turns, () => this.onObjects());
    const context = { host, shared, store, owner, objects, signal };
    this.context = context;
    this.reads = new ObjectReads(context);
    this.uploads = new Uploads(context);
    this.moves = new BlockMoves(context, (isEqual) => {
      this.uploads.onCompared(isEqual);
      this.wake();
    });
    this.leases = new Leases(context);
    this.leasing = new Chore(context, 'renewing the lease', () => this.leases.renew());
    this.sweeps = new Sweeps(context, {
      reads: this.reads,
      leases: this.leases,
      uploads: this.uploads,
    });
    this.sweeping = new Chore(context, 'the sweep', () => this.sweeps.run());
    store.whole.source = this.reads;
  }

  /** Begins to move messages and to delete objects. */
  start(): void {
    if (this.moving.length > 0) return;
    this.moving = Array.from({ length: parallel }).flatMap(() => [
      new Chore(this.context, 'uploading', () => this.uploads.run()),
      new Chore(this.context, 'moving messages', () => this.moves.run()),
    ]);
    this.sweeping.wake();
    this.onObjects();
  }

  private onObjects(): void {
    if (this.moving.length > 0) this.leasing.wake();
    this.wake();
  }

  /** Hot. The messages or the settings of the stream have changed. */
  wake(): void {
    for (const chore of this.moving) chore.wake();
  }

  /** Whether more than so many bytes wait to leave the disk. False in an outage, when it would not help to wait for them. */
  isBehindBy(bytes: number): boolean {
    const { store, owner } = this.context;
    if (store.local.localBytes <= bytes || owner.direction !== 'bucket') return false;
    if ([...this.moving, this.moves].some(({ error }) => error !== undefined)) return false;
    return (
      dueBlocks(this.context).reduce((sum, block) => sum + block.bytes, 0) > Math.max(0, bytes)
    );
  }

  status(): BucketStatus {
    const { objects, owner } = this.context;
    const { missing } = this.reads;
    const errors = [
      ...this.moving,
      this.reads,
      this.moves,
      this.sweeping,
      this.leasing,
      this.uploads,
    ].map(({ error }) => error);
    return {
      bucketBytes: objects.bytes,
      waitingBytes: owner.direction === 'disk' ? 0 : this.uploads.waitingBytes,
      error: errors.find((error) => error !== undefined) ?? this.sweeps.pause,
      missing: missing && `message ${missing.sequence} cannot be read: ${missing.reason}`,
    };
  }

  /** Cancels all requests, and resolves when nothing uses the store any more. */
  async stop(): Promise<void> {
    this.stopping.abort();
    await Promise.all([...this.moving, this.sweeping, this.leasing].map((chore) => chore.stop()));
  }

  /** Stops for good, because this server will never need the objects again. If the lease cannot be deleted, it expires. */
  async leave(): Promise<void> {
    await this.stop();
    this.leases.release().catch(() => {});
  }
}
