/** Hot: the file store's part in a commit. It hands over what is staged, and applies that in order when it is durable. */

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

  constructor(parts: StoreCommitsParts) {
    this.parts = parts;
    this.head = new HeadReader(parts);
  }

  get waitingBytes(): number {
    return this.parts.tail.uncollected;
  }

  collect(batch: CommitBatch): void {
    const { core, staging, tail, markers, changes, keyFiles, gone, unfinished } = this.parts;
    const { queue } = staging;
    if (markers.beforeBatch()) queue.together = queue.tail;
    changes.onCollect();
    queue.collect(batchSizeFor(queue.length));
    for (const { path, bytes } of keyFiles.splice(0)) batch.replace(path, bytes);
    // A stream that has only ever had one block has no index.
    if (core.highestBlock > 1) core.openNote.collect(batch);
    gone.collect(batch);
    this.parts.ledger.collect(batch);
    this.parts.lineage.collect(batch);
    unfinished.collect(batch, changes.unfinished());
    staging.collectOthers(batch);
    tail.collect(batch, queue.collected < queue.tail ? queue.at(queue.collected).place : undefined);
  }

  onCommitted(): void {
    const { staging, applier, tail, changes, markers, life, indexer, maintenance } = this.parts;
    tail.committed();
    changes.onCommitted();
    staging.stream.applyCollected(applier, this.parts.core);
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
