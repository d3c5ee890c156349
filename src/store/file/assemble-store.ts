/** Creates the parts of a file store, and connects them. The comment at the head of each part says what it does. */

import type { Chore } from '../../platform/chore.ts';
import { StagedStream } from '../changes/staged-stream.ts';
import { StreamChanges } from '../changes/stream-changes.ts';
import { SubjectPages } from '../subject-pages.ts';
import { AppliedBlocks } from './applied-blocks.ts';
import { Applier } from './apply.ts';
import { IndexFiles } from './block-index/index-files.ts';
import { Indexer } from './block-index/indexer.ts';
import { Indexes } from './block-index/indexes.ts';
import { BlockLife, type KeyFile, nextBlock } from './block-life.ts';
import { BlockMessages } from './block-messages.ts';
import { BlockReads } from './block-reads.ts';
import { BlockRemovals } from './block-removals.ts';
import { blockBytesFor } from './block-size.ts';
import { Compaction } from './compaction.ts';
import { CompactionPace } from './compaction-pace.ts';
import { Damage } from './damage.ts';
import { Expiry } from './expiry.ts';
import { FrontCut } from './front-cut.ts';
import { GoneKeeper } from './gone-keeper.ts';
import { KeptBlocks } from './kept-block.ts';
import { LineageFile } from './lineage-file.ts';
import { Loader } from './loader.ts';
import { LocalBlocks } from './local-blocks.ts';
import { LostSubjects } from './lost-subjects.ts';
import { Maintenance } from './maintenance.ts';
import { MarkerOffers } from './marker-offers.ts';
import { Queries } from './queries.ts';
import { Reader } from './reader.ts';
import { readMissingTtls } from './recovery.ts';
import { Remains } from './remains.ts';
import { removalChore } from './removal-chore.ts';
import { RemovalLedger } from './removal-ledger.ts';
import { Remover } from './remover.ts';
import { Searches } from './searches.ts';
import type { Segment } from './segment.ts';
import { Staging } from './staging.ts';
import { StoreCommits } from './store-commits.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';
import { Tail } from './tail.ts';
import { UnfinishedNote } from './unfinished-note.ts';

/** Whoever needs parts picks them from this type. */
export type StoreAssembly = Readonly<ReturnType<typeof assembleStore>>;

/** `core` has been recovered. Parts that need each other get a function, which is not called before all of them exist. */
export function assembleStore(core: StoreCore, keys: StoreKeys) {
  const { clock, committer, blockBytesMax, encryption } = core.parts;

  // ---- reading ----
  const indexFiles = new IndexFiles(core.parts, keys);
  const indexes = new Indexes(core, indexFiles, (block) => indexer.discard(block));
  const reader = new Reader(core, indexes);
  const loader: Loader = new Loader(core, {
    onDamaged: (block) => damage.onSuspect(block),
    loadTable: (block) => indexes.loadTable(block),
    onWrongIndex: (block) => indexer.discard(block),
  });
  const indexer: Indexer = new Indexer(core, indexFiles, loader);
  const searches = new Searches(core, reader, loader);
  const queries = new Queries(core, reader, loader, searches);
  const heads = new BlockReads(core, reader, searches, queries);
  const pages = new SubjectPages(core.subjects.index, reader.questions, () => clock.monotonicMs());

  // ---- writing ----
  const keyFiles: KeyFile[] = [];
  const tail = new Tail(
    { cache: core.cache, nextBlock: (last) => nextBlock(core, keys, last, keyFiles) },
    core.tailBlock() ?? nextBlock(core, keys, core.lastSequence, keyFiles),
    core.lastSequence,
    blockBytesMax ?? blockBytesFor(core.config, encryption !== undefined),
  );
  const applied: AppliedBlocks = new AppliedBlocks({
    core,
    reader,
    searches,
    queries,
    dropLost: (block, sequence) => damage.dropLost(block, sequence),
  });
  const stream: StagedStream<Segment> = new StagedStream(applied, () => committer.enlist(commits));
  const staging = new Staging(core, stream, tail);
  const markers = new MarkerOffers(core, staging);
  const applier: Applier = new Applier(core, {
    onEmptied: (block) => life.onEmptied(block),
    keep: (block, sequence) => kept.keep(block, sequence, sequence),
  });
  const gone = new GoneKeeper(core, stream);
  const ledger = new RemovalLedger(core, stream);
  const lineage = new LineageFile(core, stream);
  const unfinished = new UnfinishedNote(core.parts, keys);

  // ---- the files of blocks ----
  const remover: Remover = new Remover(core, {
    dropIndex: (block) => indexer.retire(block),
    beforeGap: () => gone.beforeGap(),
    onDrained: () => {
      void remains.dropNotes();
      maintenance.onBlocksFreed();
    },
  });
  const life = new BlockLife({ core, tail, staging, remover });
  const local = new LocalBlocks(core, loader, remover);
  const compaction = new Compaction(core, loader, remover, life, indexer);
  const pace = new CompactionPace({ core, compaction, tail, applier, staging });
  const maintenance = new Maintenance(core, keys, loader, compaction, {
    pace,
    beforeIndex: () => gone.catchUp(),
    formerIndexes: indexer.formers,
  });
  const kept = new KeptBlocks({
    snapshots: core.snapshots,
    reader,
    loader,
    onReleased: () => {
      remover.onReleased();
      maintenance.onBlocksFreed();
    },
  });
  const lostSubjects = new LostSubjects(core, new BlockMessages(core, indexFiles, loader));
  const damage = new Damage({
    core,
    loader,
    indexer,
    applier,
    lostSubjects,
    seal: (block) => staging.close(block),
  });

  // ---- removing messages ----
  const remains = new Remains({ core, staging, indexer, remover, maintenance });
  const expiry: Expiry = new Expiry(core, reader, loader, {
    isRemoving: (sequence) => changes.isRemoving(sequence),
    stageRemove: (sequence, reason) => changes.remove(sequence, reason, false),
  });
  const retry: Chore = removalChore(core, () => {
    changes.retry();
    core.track(readMissingTtls(core, loader, retry));
  });
  const changes = new StreamChanges(core.config, {
    onInterrupted: () => retry.retryLater(),
    stream,
    removals: new BlockRemovals({
      core,
      staging,
      tail,
      reader,
      markers,
      applied,
      remains,
      front: new FrontCut({ core, reader, staging, remains, kept, life, lostSubjects }),
      onPurged: (block) => {
        kept.keepAll(block);
        remover.add(block);
      },
      onNotAged: () => expiry.reset(),
    }),
    filterSets: reader.filterSets,
    turns: core.turns,
    clock,
    tailSequence: () => staging.lastRecord,
  });

  const writing = { core, loader, keyFiles, tail, staging, markers, applier, gone, unfinished };
  const parts = { ...writing, indexer, life, maintenance, expiry, changes, ledger, lineage };
  const commits: StoreCommits = new StoreCommits({ ...parts, reader, searches });
  const reading = { reader, heads, local, queries, pages };
  const background = { pace, remover, remains, retry };
  return { ...parts, ...reading, ...background, commits, lostSubjects, damage };
}
