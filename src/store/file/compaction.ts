/**
 * Rewrites blocks in the background: to drop dead records when they are more than half (as nats-server), to drop
 * erased or unreadable bytes, and to compress, if the stream is configured so. It works on one block at a time, in
 * pieces. The new file replaces the old one by rename, after the journal has released it (`retire`).
 *
 * Dead, erased and skipped messages are dropped, and tombstones whose message is in no older block. Records that have the
 * stream's last sequence stay, and so do removed messages that a snapshot still has to read. A block without messages is
 * rewritten for its tombstones, and leaves the stream if it needs none. Afterwards the table of segments is complete.
 *
 * If something is written to the block meanwhile (an erasure), the result is discarded, and the next round begins
 * again.
 */

import { invariant } from '../../base/invariant.ts';
import { encodeS2Block } from '../../codec/s2-block.ts';
import { isCompressedBlock } from '../format/block-compression.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import { type EncodedBlock, encodeBlockFile } from './block-file.ts';
import type { Indexer } from './block-index/indexer.ts';
import type { BlockLife } from './block-life.ts';
import { LengthSums } from './length-sums.ts';
import type { Loader } from './loader.ts';
import {
  isStubAt,
  kindAt,
  recordKinds,
  sequenceAt,
  sizeAt,
  timeHiAt,
  timeLoAt,
  viewOf,
} from './record.ts';
import type { Remover } from './remover.ts';
import { Segment } from './segment.ts';
import type { StoreCore } from './store-core.ts';
import { filePermissions } from './store-parts.ts';

const sampleBytes = 64 << 10;

/** Other records for a block: its messages as stubs, or the other way round (offload/conversions.ts). */
export interface Conversion {
  /** The `version` of the block from which they were made. */
  readonly version: number;
  /** One for each record of the block, in segments. */
  readonly chunks: readonly Buffer[];
  /** The block counts as offloaded, also if its messages are too small for stubs. */
  readonly isOffloaded: boolean;
  /** It is awaited just before the new file is written. */
  readonly makeRoom: (() => Promise<void>) | undefined;
  /** It is asked until the moment in which the file is replaced. */
  isWanted(): boolean;
}

/** The new content of a block, in segments. */
interface Rewritten {
  readonly chunks: Buffer[];
  readonly sums: LengthSums;
  /** Where each segment begins, and a sequence that all earlier messages are below. */
  readonly starts: number[];
  readonly floors: number[];
  size: number;
  isOffloaded: boolean;
  /** The number of live messages. */
  msgs: number;
  lastSequence: number;
  lastHi: number;
  lastLo: number;
  tombstones: number;
  /** The older blocks that its tombstones are for. */
  readonly buries: Set<Block>;
  /** Some tombstones are only for files that are about to be deleted. */
  isForLeaving: boolean;
  /** Removed messages that stay for a snapshot. */
  readonly dead: Set<number>;
}

/** The results of earlier attempts to compact a block. */
interface Attempts {
  /** How many messages it had when it was rewritten. Another rewrite gains nothing while that number stays the same. */
  compactWith?: number;
  /** The older blocks that its tombstones are for. */
  buries?: readonly Block[];
  isCompressionTried?: boolean;
  /** Its file cannot be read, or the disk is full. It is not tried again before `demand` or the next start. */
  error?: Error | undefined;
}

const noAttempts: Readonly<Attempts> = {};

type Life = Pick<BlockLife, 'keepPosition' | 'onEmptied'>;

export class Compaction {
  private readonly core: StoreCore;
  private readonly loader: Loader;
  private readonly remover: Remover;
  private readonly life: Life;
  private readonly indexer: Indexer;
  private readonly attempts = new WeakMap<Block, Attempts>();

  constructor(core: StoreCore, loader: Loader, remover: Remover, life: Life, indexer: Indexer) {
    this.indexer = indexer;
    this.life = life;
    this.core = core;
    this.remover = remover;
    this.loader = loader;
  }

  /** The block to rewrite first, if any. It is never `tail`. */
  candidate(tail: Block): Block | undefined {
    const { blocks } = this.core;
    const isWanted = (block: Block): boolean => block !== tail && this.wants(block);
    return blocks.find((block) => block.mustCompact && isWanted(block)) ?? blocks.find(isWanted);
  }

  /** Makes the block a candidate, also if an earlier attempt has failed. */
  demand(block: Block): void {
    block.mustCompact = true;
    this.note(block, { error: undefined });
  }

  errorOf(block: Block): Error | undefined {
    return this.attemptsOf(block).error;
  }

  private wants(block: Block): boolean {
    const { error, isCompressionTried, buries = [] } = this.attemptsOf(block);
    if (!block.isAtRest || error !== undefined) return false;
    if (block.mustCompact) return true;
    if (block.readers > 0) return false;
    if (block.msgs === 0) {
      if (this.remover.pendingThrough > 0) return false;
      return !this.isCompact(block) || buries.some((older) => this.isBare(older));
    }
    if (block.isOffloaded === true && block.fileSize < 0) return true;
    if (this.core.config.compression === 's2' && block.fileSize < 0 && isCompressionTried !== true)
      return true;
    if (block.size < storeSizes.compactBytesMin) return false;
    return block.size >= 0 && block.bytes * 2 < block.size && !this.isCompact(block);
  }

  private attemptsOf(block: Block): Readonly<Attempts> {
    return this.attempts.get(block) ?? noAttempts;
  }

  private note(block: Block, news: Attempts): void {
    this.attempts.set(block, { ...this.attemptsOf(block), ...news });
  }

  private isCompact(block: Block): boolean {
    return this.attemptsOf(block).compactWith === block.msgs;
  }

  /** The block has no record of a message any more. */
  private isBare(block: Block): boolean {
    return block.removed || (block.msgs === 0 && this.isCompact(block) && !block.unsettled);
  }

  /** False: the block changed meanwhile, and is still a candidate. It never rejects. */
  run(block: Block): Promise<boolean> {
    return this.attempt(block).catch((error: Error) => {
      this.note(block, { error });
      return true;
    });
  }

  private async attempt(block: Block): Promise<boolean> {
    if (block.number <= this.core.highestAtStart && !this.attempts.has(block))
      await this.sample(block);
    if (!this.wants(block)) return true;
    await this.loader.completeTable(block);
    // It may be compressed already.
    if (!this.wants(block)) return true;
    return this.rewriteOrUndo(block);
  }

  /** False: the block changed meanwhile. Rejects with the error of the disk or of the conversion. */
  async convert(block: Block, conversion: Conversion): Promise<boolean> {
    return block.isAtRest && this.rewriteOrUndo(block, conversion);
  }

  private async rewriteOrUndo(block: Block, conversion?: Conversion): Promise<boolean> {
    if (this.endsWithDeadLast(block)) await this.life.keepPosition();
    const must = block.mustCompact;
    // Bytes that are erased from now on wait for the next round.
    block.mustCompact = false;
    let isDone = false;
    try {
      isDone = await this.rewrite(block, conversion);
      return isDone;
    } finally {
      if (!isDone) {
        block.mustCompact ||= must;
        // A half-written copy would keep a disk full.
        await this.core.parts.disk.unlink(this.core.blockPath(block, '.new')).catch(() => {});
      }
    }
  }

  /** The record of the stream's last sequence is about to be dropped, and may have no tombstone. */
  private endsWithDeadLast(block: Block): boolean {
    const { lastSequence } = this.core;
    return block.lastSequence === lastSequence && !block.holds(lastSequence);
  }

  /** No file says that compression was tried in vain, and a start must not try all such blocks again. */
  private async sample(block: Block): Promise<void> {
    this.note(block, {});
    if (this.core.config.compression !== 's2' || block.fileSize >= 0 || block.mustCompact) return;
    const head = await this.loader.read(block, 0, Math.min(block.size, sampleBytes));
    const isCompressionTried =
      isCompressedBlock(head) || encodeS2Block(head).length > head.length * 0.95;
    this.note(block, { isCompressionTried });
  }

  private async rewrite(block: Block, conversion?: Conversion): Promise<boolean> {
    const { generation, msgs } = block;
    const { version } = conversion ?? block;
    const same = () =>
      !block.removed &&
      block.version === version &&
      (conversion?.isWanted() ?? block.generation === generation);
    const made = await (conversion ? this.copyConverted(block, conversion) : this.copy(block));
    if (made === undefined || !same()) return false;
    if (!this.core.guard.trustsState()) throw this.core.guard.failure;
    if (msgs === 0 && made.tombstones === 0 && made.dead.size === 0) return this.retire(block);
    invariant(
      conversion === undefined || made.msgs >= block.msgs,
      'a converted block keeps all its messages',
    );
    const form = made.isOffloaded ? 'offloaded' : this.core.config.compression;
    const bytes = await encodeBlockFile(made.chunks, form, block.cipher, this.core.turns);
    await conversion?.makeRoom?.();
    if (!same()) return false;
    let indexed: Promise<void> | undefined;
    const isReplaced = await this.replace(block, bytes.file, same, () => {
      this.install(block, made, bytes);
      // Another rewrite can only free the records that die from now on.
      const isProvisional = made.dead.size > 0 || (msgs === 0 && made.isForLeaving);
      this.note(block, {
        compactWith: isProvisional ? -1 : msgs,
        buries: [...made.buries],
        isCompressionTried: this.core.config.compression === 's2',
      });
      indexed = this.indexer.onRewritten(block, made.chunks);
    });
    await indexed;
    return isReplaced;
  }

  private async retire(block: Block): Promise<boolean> {
    block.tombstones = 0;
    this.life.onEmptied(block);
    // The tombstones of the next block are needed until this file is gone.
    await this.remover.idle();
    return true;
  }

  // ---- copying ----

  private async copy(block: Block): Promise<Rewritten | undefined> {
    const made = nothingRewritten(false);
    for (let i = 0; i < block.starts.length; i++) {
      const segment = block.segments[i] ?? (await this.loader.segmentAt(block, i));
      if (segment === undefined || block.removed) return undefined;
      this.copySegment(block, segment, made);
      await this.core.turns.next();
    }
    return made;
  }

  /** The records come from another thread, so they are checked like those from a disk. */
  private async copyConverted(
    block: Block,
    { chunks, isOffloaded }: Conversion,
  ): Promise<Rewritten> {
    const made = nothingRewritten(isOffloaded);
    for (const chunk of chunks) {
      const segment = new Segment(block, 0, chunk, chunk.length >> 6);
      const end = segment.index(chunk.length, made.lastSequence, block.key);
      invariant(end === chunk.length && segment.bad === undefined, 'converted records are intact');
      this.copySegment(block, segment, made);
      await this.core.turns.next();
    }
    return made;
  }

  private copySegment(block: Block, segment: Segment, made: Rewritten): void {
    const chunk = Buffer.allocUnsafeSlow(segment.used);
    const floor = made.lastSequence + 1;
    let used = 0;
    // Records that follow each other are copied together.
    let runStart = 0;
    let runEnd = 0;
    segment.eachRecord((at) => {
      if (!this.keeps(block, segment, at, made)) return;
      if (at !== runEnd) {
        used += segment.buffer.copy(chunk, used, runStart, runEnd);
        runStart = at;
      }
      runEnd = at + sizeAt(segment.view, at);
    });
    used += segment.buffer.copy(chunk, used, runStart, runEnd);
    this.core.guard.checkCopy(block, segment, floor, chunk.subarray(0, used));
    if (used === 0) return;
    made.sums.learn({ view: viewOf(chunk), start: made.size, used });
    made.starts.push(made.size);
    made.floors.push(floor);
    made.chunks.push(chunk.subarray(0, used));
    made.size += used;
  }

  private keeps(block: Block, segment: Segment, at: number, made: Rewritten): boolean {
    const { view } = segment;
    const kind = kindAt(view, at);
    const sequence = sequenceAt(view, at);
    if (kind === recordKinds.tombstone) return this.keepsTombstone(block, sequence, made);
    const isLive = block.holds(sequence);
    if (kind === recordKinds.message) {
      if (sequence <= made.lastSequence || !(isLive || this.core.snapshots.keeps(sequence)))
        return false;
      if (isLive) made.msgs++;
      else made.dead.add(sequence);
      made.isOffloaded ||= isStubAt(view, at);
    } else if (sequence !== this.core.lastSequence) return false;
    this.noteLast(made, sequence, view, at);
    return true;
  }

  private keepsTombstone(block: Block, sequence: number, made: Rewritten): boolean {
    const { core } = this;
    const older = core.blocks[core.blockFrom(sequence)];
    const isInOlder = older !== undefined && older.number < block.number && !this.isBare(older);
    // The file of a block that has left the stream may come back with a crash.
    const isInLeaving = sequence <= this.remover.pendingThrough;
    if (!isInOlder && !isInLeaving) return made.dead.has(sequence) || sequence >= core.lastSequence;
    if (isInOlder) made.buries.add(older);
    else made.isForLeaving = true;
    made.tombstones++;
    return true;
  }

  private noteLast(made: Rewritten, sequence: number, view: DataView, at: number): void {
    made.lastSequence = sequence;
    made.lastHi = timeHiAt(view, at);
    made.lastLo = timeLoAt(view, at);
  }

  // ---- the file ----

  private async replace(
    block: Block,
    bytes: Buffer,
    same: () => boolean,
    install: () => void,
  ): Promise<boolean> {
    const { committer, disk } = this.core.parts;
    const fresh = this.core.blockPath(block, '.new');
    const handle = await disk.open(fresh, 'w', filePermissions);
    try {
      for (let done = 0; done < bytes.length; ) {
        done += await handle.write(bytes, done, bytes.length - done, done);
      }
      await handle.sync();
    } finally {
      await handle.close();
    }
    await committer.retire(block.file.path);
    if (!same()) return false;
    invariant(block.pendingOverwrites === 0, 'no erasure is on its way to a file that is replaced');
    // Reads during the swap match neither the old table nor the new one, so they wait for the new table.
    const swap = this.swap(block, fresh, install);
    block.swapping = swap.catch(() => {});
    await swap;
    return true;
  }

  /**
   * Until the directory is synced, a crash may bring the old file back. So nothing may be written at positions of the new
   * one.
   */
  private async swap(block: Block, fresh: string, install: () => void): Promise<void> {
    const { disk, directory } = this.core.parts;
    try {
      await disk.rename(fresh, this.core.blockPath(block));
      block.become('unsettled');
      await disk.syncDirectory(`${directory}/msgs`).finally(install);
      block.become('closed');
    } finally {
      block.swapping = undefined;
    }
  }

  private install(block: Block, made: Rewritten, { file, compressed, pieces }: EncodedBlock): void {
    this.core.cache.dropSegments(block);
    block.forgetTable();
    block.sums = made.sums;
    for (let i = 0; i < made.starts.length; i++) {
      block.addSegment(made.starts[i] as number, made.floors[i] as number, undefined);
    }
    block.size = made.size;
    block.appliedSize = made.size;
    block.tableEnd = made.size;
    block.tableLast = made.lastSequence;
    block.fileSize = compressed ? file.length : -1;
    block.pieces = pieces;
    block.isOffloaded = made.isOffloaded;
    if (!made.isOffloaded)
      this.core.offloadedBelow = Math.min(this.core.offloadedBelow, block.number);
    block.rewrites++;
    this.core.rewrites++;
    block.tombstones = made.tombstones;
    this.core.changes++;
    if (block.msgs === 0 || made.lastSequence >= block.lastSequence) return;
    block.endAt(made.lastSequence, made.lastHi, made.lastLo);
  }
}

function nothingRewritten(isOffloaded: boolean): Rewritten {
  return {
    chunks: [],
    sums: new LengthSums(),
    starts: [],
    floors: [],
    size: 0,
    isOffloaded,
    msgs: 0,
    lastSequence: 0,
    lastHi: 0,
    lastLo: 0,
    tombstones: 0,
    buries: new Set(),
    isForLeaving: false,
    dead: new Set(),
  };
}
