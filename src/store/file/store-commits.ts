/** Hot: the file store's part in a commit. It hands over what is staged, and applies that in order when it is durable. */

import { stagedKinds } from '../changes/staged-queue.ts';
import type { StreamChanges } from '../changes/stream-changes.ts';
import type { CommitBatch, CommitParticipant } from '../committer.ts';
import { storeSizes } from '../sizes.ts';
import type { Applier } from './apply.ts';
import type { Indexer } from './block-index/indexer.ts';
import type { BlockLife, KeyFile } from './block-life.ts';
import type { Expiry } from './expiry.ts';
import type { GoneKeeper } from './gone-keeper.ts';
import { HeadReader, type HeadReaderParts } from './head-reader.ts';
import type { LineageFile } from './lineage-file.ts';
import type { Maintenance } from './maintenance.ts';
import type { MarkerOffers } from './marker-offers.ts';
import type { RemovalLedger } from './removal-ledger.ts';
import type { Staging } from './staging.ts';
import type { Tail } from './tail.ts';
import type { UnfinishedNote } from './unfinished-note.ts';

export interface StoreCommitsParts extends HeadReaderParts {
  /** The key files of new blocks. They are written before their blocks. */
  readonly keyFiles: KeyFile[];
  readonly tail: Tail;
  readonly staging: Staging;
  readonly markers: MarkerOffers;
  readonly applier: Applier;
  readonly gone: GoneKeeper;
  readonly ledger: RemovalLedger;
  readonly lineage: LineageFile;
  readonly unfinished: UnfinishedNote;
  readonly indexer: Pick<Indexer, 'onCommitted'>;
  readonly life: Pick<BlockLife, 'sweep' | 'dropStaged'>;
  readonly maintenance: Pick<Maintenance, 'wake'>;
  readonly expiry: Pick<Expiry, 'reset'>;
  readonly changes: StreamChanges;
}

export class StoreCommits implements CommitParticipant {
  readonly head: HeadReader;
  private readonly parts: StoreCommitsParts;
  private enlisted = false;

  constructor(parts: StoreCommitsParts) {
    this.parts = parts;
    this.head = new HeadReader(parts);
  }

  get waitingBytes(): number {
    return this.parts.tail.uncollected;
  }

  enlist(): void {
    if (this.enlisted) return;
    this.enlisted = true;
    this.parts.core.parts.committer.enlist(this);
  }

  collect(batch: CommitBatch): void {
    const { core, staging, tail, markers, changes, keyFiles, gone, unfinished } = this.parts;
    const { queue } = staging;
    if (markers.beforeBatch()) queue.together = queue.tail;
    this.enlisted = false;
    changes.onCollect();
    queue.collected = queue.cut(batchSizeFor(queue.length));
    for (const { path, bytes } of keyFiles.splice(0)) batch.replace(path, bytes);
    // A stream that has only ever had one block has no index.
    if (core.highestBlock > 1) core.openNote.collect(batch);
    gone.collect(batch);
    this.parts.ledger.collect(batch);
    this.parts.lineage.collect(batch);
    unfinished.collect(batch, changes.unfinished());
    staging.collectOthers(batch);
    if (queue.collected === queue.tail) tail.collect(batch);
    else {
      tail.collect(batch, queue.segments[queue.collected & queue.mask]);
      this.enlist();
    }
  }

  onCommitted(): void {
    const { staging, applier, tail, changes, markers, life, indexer, maintenance } = this.parts;
    tail.committed();
    changes.onCommitted();
    this.applyCollected();
    this.parts.ledger.onCommitted();
    this.parts.lineage.onCommitted();
    if (applier.limitedBytes > 0) this.head.follow(applier.limitedBytes);
    applier.limitedBytes = 0;
    if (applier.markersDue.size > 0) markers.afterBatch(applier.markersDue);
    life.sweep();
    this.head.settleFirstTime();
    if (tail.block.file.sealed) tail.roll(staging.lastRecord);
    indexer.onCommitted();
    maintenance.wake();
  }

  private applyCollected(): void {
    const { core, staging, applier } = this.parts;
    const { queue } = staging;
    const end = queue.collected;
    core.listener.onApplying?.(true);
    while (queue.head < end) {
      const at = queue.head & queue.mask;
      staging.onLeaving(at);
      switch (queue.kinds[at]) {
        case stagedKinds.message:
          applier.message(queue, at);
          break;
        case stagedKinds.skip:
          applier.skip(queue, at);
          break;
        case stagedKinds.remove:
          applier.remove(queue, at);
          break;
        default:
          core.listener.onApplying?.(false);
          queue.actions[at]?.run();
          core.listener.onApplying?.(true);
      }
      queue.shift();
    }
    core.listener.onApplying?.(false);
  }

  announce(): void {
    this.parts.core.listener.onCommitted();
  }

  onFailed(error: Error): void {
    const { core, expiry, life, gone, unfinished, markers, staging, changes } = this.parts;
    expiry.reset();
    core.timed.schedules.release();
    life.dropStaged();
    core.openNote.onFailed();
    gone.onFailed();
    this.parts.ledger.onFailed();
    unfinished.onFailed();
    markers.expiring.clear();
    staging.onDropped();
    changes.drop(error, core.config);
    core.listener.onFailed(error);
  }
}

/**
 * Clients are paused before eight batches wait. What comes through other servers cannot be paused, and would soon be refused. So a
 * longer queue is committed in larger batches, which take the time that would otherwise go into reading more.
 */
function batchSizeFor(waiting: number): number {
  const { changesPerBatch } = storeSizes;
  return waiting > 8 * changesPerBatch ? 8 * changesPerBatch : changesPerBatch;
}
