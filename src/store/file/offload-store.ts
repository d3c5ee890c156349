/**
 * All that offloading (store/offload/) may use of a file store. It gets views of blocks, copies of their bytes, and one way to change
 * a block: to hand in new records, which compaction filters by what the stream still has at that moment. So a removal that happens
 * while the records are made always wins.
 */
import type { Turns } from '../../platform/work-turns.ts';
import type { StreamChanges } from '../changes/stream-changes.ts';
import type { SequenceRange } from '../range-set.ts';
import { readFully } from '../read-committed.ts';
import type { MessageReads } from '../stream-store.ts';
import type { Block } from './block.ts';
import type { BlockCopy } from './block-copy.ts';
import type { Conversion } from './compaction.ts';
import { DiskReserve } from './disk-reserve.ts';
import type { LineageFile } from './lineage-file.ts';
import type { Loader } from './loader.ts';
import type { LocalBlocks } from './local-blocks.ts';
import type { Maintenance } from './maintenance.ts';
import { sizeAt } from './record.ts';
import type { RemovalLedger } from './removal-ledger.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';
import type { Tail } from './tail.ts';
import type { WholeReads } from './whole-reads.ts';

export type { RemovalWatcher } from './removal-ledger.ts';

/** It follows the block. block.ts describes the members. */
export type BlockView = Readonly<
  Pick<
    Block,
    | 'firstSequence'
    | 'lastSequence'
    | 'msgs'
    | 'bytes'
    | 'fileBytes'
    | 'isOffloaded'
    | 'closed'
    | 'removed'
    | 'unsettled'
    | 'isAtRest'
    | 'readers'
    | 'version'
    | 'holds'
    | 'nextLive'
    | 'countFrom'
  >
>;

export interface OffloadStoreParts {
  readonly core: StoreCore;
  readonly loader: Loader;
  readonly heads: MessageReads;
  readonly local: LocalBlocks;
  readonly maintenance: Pick<Maintenance, 'convert'>;
  readonly changes: Pick<StreamChanges, 'settled'>;
  readonly ledger: RemovalLedger;
  readonly lineage: LineageFile;
  readonly tail: Pick<Tail, 'limitBlocks'>;
  readonly staging: Pick<Staging, 'close'>;
}

export class OffloadStore {
  readonly turns: Turns;
  /** Reads that return stubs, and reads that return their messages. */
  readonly heads: MessageReads;
  readonly whole: Pick<WholeReads, 'read' | 'warm' | 'source'>;
  readonly local: Omit<LocalBlocks, 'wholeBlocks'> & { wholeBlocks(): BlockView[] };
  readonly ledger: Pick<RemovalLedger, 'removed' | 'changes' | 'watcher' | 'learn'>;
  readonly lineage: LineageFile;
  readonly reserve: DiskReserve;
  private readonly core: StoreCore;
  private readonly parts: OffloadStoreParts;

  constructor(parts: OffloadStoreParts, whole: WholeReads) {
    this.parts = parts;
    this.core = parts.core;
    this.turns = parts.core.turns;
    this.heads = parts.heads;
    this.whole = whole;
    this.local = parts.local;
    this.ledger = parts.ledger;
    this.lineage = parts.lineage;
    this.reserve = new DiskReserve(parts.core.parts);
  }

  // ---- the messages ----

  get firstSequence(): number {
    return this.core.firstSequence;
  }

  get lastSequence(): number {
    return this.core.lastSequence;
  }

  get msgs(): number {
    return this.core.msgs;
  }

  get limitsSubjects(): boolean {
    return this.core.config.maxMsgsPerSubject > 0;
  }

  /** The first message from a sequence on, or 0. */
  nextLive(from: number): number {
    return this.core.nextLive(from);
  }

  hasAny({ first, last }: SequenceRange): boolean {
    return (this.core.nextLive(first) || last + 1) <= last;
  }

  /** Whether a backup or a batch of gets still reads removed messages in the range. */
  keepsRemoved({ first, last }: SequenceRange): boolean {
    return this.core.snapshots.keepsAny(first, last);
  }

  /** The last message of a subject, or 0. */
  lastOf(subject: string): number {
    const { subjects } = this.core;
    const entry = subjects.find(subject);
    return entry < 0 ? 0 : subjects.index.lastSequence(entry);
  }

  /** The highest number of messages that a subject has. It looks at all subjects. */
  mostOfSubject(): number {
    const { index } = this.core.subjects;
    let most = 0;
    index.forEach((entry) => {
      most = Math.max(most, index.total(entry));
    });
    return most;
  }

  /** Resolves when no purge or limit is under way. */
  settled(): Promise<void> {
    return this.parts.changes.settled();
  }

  /** Resolves when a power cut cannot take back what the store shows now. A replica shows its changes before they are written. */
  async makeDurable(): Promise<void> {
    const { committer } = this.core.parts;
    if (committer.whenDurable) await committer.whenDurable();
    if (committer.mode === 'interval') await committer.syncAll?.();
  }

  // ---- the blocks ----

  get blocks(): readonly BlockView[] {
    return this.core.blocks;
  }

  blockOf(sequence: number): BlockView | undefined {
    return this.core.blockOf(sequence);
  }

  /**
   * Copies the file of a block, or at least the part with the messages of a range. The main thread does not touch these bytes. Resolves
   * with undefined if the block has changed meanwhile, and rejects with the error of the disk.
   */
  async copyFile(view: BlockView, range?: SequenceRange): Promise<BlockCopy | undefined> {
    const block = view as Block;
    await block.swapping;
    const { version } = block;
    const isCompressed = block.fileSize >= 0;
    const isKnown = range !== undefined && !isCompressed && block.covers(range.first);
    const position = isKnown ? block.starts[block.segmentOf(range.first)]! : 0;
    const live = liveOf(block, range);
    const end = isCompressed ? block.fileSize : block.appliedSize;
    const bytes = Buffer.allocUnsafeSlow(Math.max(0, end - position));
    const count = await readFully(block.file, bytes, position).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      return 0;
    });
    if (block.removed || block.swapping !== undefined || block.version !== version)
      return undefined;
    const checksumKey = block.key.bytes;
    return {
      bytes: bytes.subarray(0, count),
      position,
      secret: block.cipher?.secret,
      checksumKey,
      spans: block.sums.spans,
      live,
    };
  }

  /** The same with the intact records of the block. They go through the cache, so the store finds and reports any damage. */
  async copyRecords(view: BlockView, range?: SequenceRange): Promise<BlockCopy | undefined> {
    const block = view as Block;
    const { loader } = this.parts;
    await loader.completeTable(block);
    if (block.removed) return undefined;
    const { generation } = block;
    const live = liveOf(block, range);
    const end = block.appliedSize;
    const bytes = Buffer.allocUnsafeSlow(end);
    let used = 0;
    await loader.eachSegment(block, (segment) =>
      segment.eachRecord((at) => {
        if (segment.start + at < end && block.generation === generation)
          used += segment.buffer.copy(bytes, used, at, at + sizeAt(segment.view, at));
      }),
    );
    if (block.removed || block.generation !== generation) return undefined;
    return {
      bytes: bytes.subarray(0, used),
      position: 0,
      secret: undefined,
      checksumKey: block.key.bytes,
      live,
    };
  }

  /** Gives a closed block a new file. False: it has changed meanwhile. Rejects with the error of the disk. */
  replace(block: BlockView, conversion: Conversion): Promise<boolean> {
    return this.parts.maintenance.convert(block as Block, conversion);
  }

  /** Only closed blocks can be replaced, and the last block of a quiet stream would stay open for good. */
  close(block: BlockView): void {
    this.parts.staging.close(block as Block);
  }

  /** Further blocks end at this size, if it is below the usual one. */
  limitBlocks(bytes: number): void {
    this.parts.tail.limitBlocks(bytes);
  }
}

function liveOf(block: Block, range: SequenceRange | undefined): Float64Array {
  const end = Math.min(block.lastSequence, range?.last ?? block.lastSequence);
  const bounds: number[] = [];
  for (let first = block.nextLive(range?.first ?? 1); first > 0 && first <= end;) {
    const missing = block.deleted?.next(first) ?? 0;
    const last = missing > 0 ? Math.min(end, missing - 1) : end;
    bounds.push(first, last);
    first = block.nextLive(last + 1);
  }
  return Float64Array.from(bounds);
}
