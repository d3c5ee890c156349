/**
 * Rewrites blocks in the background: to drop dead records when that is worth it (dead-space.ts), to drop
 * erased or unreadable bytes, and to compress, if the stream is configured so. It works in pieces.
 * The new file replaces the old one by rename, after the journal has released it (`retire`).
 *
 * Dead, erased and skipped messages are dropped, and tombstones whose message is in no older file. Records that have the
 * stream's last sequence stay, and so do removed messages that a snapshot still has to read. A block without messages is
 * rewritten for its tombstones, and leaves the stream if it needs none. Afterwards the table of segments is complete.
 *
 * If something is written to the block meanwhile (an erasure), the result is discarded, and the next round begins
 * again.
 */

import { invariant } from '../../base/invariant.ts';
import { encodeS2Block } from '../../codec/s2-block.ts';
import { isOutOfSpace } from '../commit/write-all.ts';
import { isCompressedBlock } from '../format/block-compression.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import { type EncodedBlock, encodeBlockFile } from './block-file.ts';
import type { Indexer } from './block-index/indexer.ts';
import type { BlockLife } from './block-life.ts';
import { DeadSpace, type SpaceSurvey } from './dead-space.ts';
import { LengthSums } from './length-sums.ts';
import type { Loader } from './loader.ts';
import {
  emptyRecordBytes,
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
/** A copy lets others run after this many segments, which take a millisecond or two. */
const segmentsPerPiece = 8;
/** A block that a full disk has refused is tried again after this time. After other errors it waits for the next index.db. */
export const fullDiskRetryMs = 1000;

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
  /** As in `Leftovers`. */
  readonly buries: Map<Block, number>;
  forLeaving: number;
  /** Removed messages that stay for a snapshot. */
  readonly dead: Set<number>;
}

/** The results of earlier attempts to compact a block. */
interface Attempts {
  isCompressionTried?: boolean;
  /** Its file cannot be read, or the disk is full. It is not tried again before `demand` or `retryAtMs`. */
  error?: Error | undefined;
  retryAtMs?: number;
}

/** `changed`: the block was written to meanwhile, and is still a candidate. `failed`: see `errorOf`. */
export type Outcome = 'done' | 'changed' | 'failed';

const noAttempts: Readonly<Attempts> = {};

type Life = Pick<BlockLife, 'keepPosition' | 'onEmptied'>;

export class Compaction {
  private readonly core: StoreCore;
  private readonly loader: Loader;
  private readonly remover: Remover;
  private readonly life: Life;
  private readonly indexer: Indexer;
  private readonly space: DeadSpace;
  private readonly attempts = new WeakMap<Block, Attempts>();

  constructor(core: StoreCore, loader: Loader, remover: Remover, life: Life, indexer: Indexer) {
    this.indexer = indexer;
    this.life = life;
    this.core = core;
    this.remover = remover;
    this.loader = loader;
    this.space = new DeadSpace(core, remover);
  }

  /** A block with bytes that must leave the disk. The last block is never a candidate, because it is not at rest. */
  demanded(): Block | undefined {
    return this.core.blocks.find((block) => block.mustCompact && this.canRewrite(block));
  }

  survey(isShort: boolean): SpaceSurvey {
    return this.space.survey((block) => this.canRewrite(block), isShort);
  }

  uncompressed(): Block | undefined {
    return this.core.blocks.find((block) => this.wantsCompression(block) && this.canRewrite(block));
  }

  /** Makes the block a candidate, also if an earlier attempt has failed. */
  demand(block: Block): void {
    block.mustCompact = true;
    this.note(block, { error: undefined });
  }

  /** Some block has to be tried again. */
  get hasFailed(): boolean {
    return this.core.blocks.some((block) => this.errorOf(block) !== undefined);
  }

  errorOf(block: Block): Error | undefined {
    return this.attemptsOf(block).error;
  }

  private canRewrite(block: Block): boolean {
    if (!block.isAtRest || (block.readers > 0 && !block.mustCompact)) return false;
    const { error, retryAtMs = 0 } = this.attemptsOf(block);
    return error === undefined || this.core.parts.clock.monotonicMs() >= retryAtMs;
  }

  private wantsCompression(block: Block): boolean {
    if (block.msgs === 0 || block.fileSize >= 0) return false;
    if (block.isOffloaded === true) return true;
    return this.core.config.compression === 's2' && !this.attemptsOf(block).isCompressionTried;
  }

  private attemptsOf(block: Block): Readonly<Attempts> {
    return this.attempts.get(block) ?? noAttempts;
  }

  private note(block: Block, news: Attempts): void {
    this.attempts.set(block, { ...this.attemptsOf(block), ...news });
  }

  /** `isForSpace`: a survey has chosen the block. It never rejects. */
  async run(block: Block, isForSpace: boolean): Promise<Outcome> {
    try {
      return (await this.attempt(block, isForSpace)) ? 'done' : 'changed';
    } catch (error) {
      const delayMs = isOutOfSpace(error) ? fullDiskRetryMs : storeSizes.indexDelayMs;
      const retryAtMs = this.core.parts.clock.monotonicMs() + delayMs;
      this.note(block, { error: error as Error, retryAtMs });
      return 'failed';
    }
  }

  private async attempt(block: Block, isForSpace: boolean): Promise<boolean> {
    const isWanted = (): boolean =>
      this.canRewrite(block) && (isForSpace || block.mustCompact || this.wantsCompression(block));
    if (block.number <= this.core.highestAtStart && !this.attempts.has(block))
      await this.sample(block);
    this.note(block, { error: undefined });
    if (!isWanted()) return true;
    // Otherwise it would keep the tombstones for files that are gone in a moment.
    if (block.tombstones !== 0 && !block.mustCompact) await this.remover.idle();
    await this.loader.completeTable(block);
    // It may be compressed already.
    if (!isWanted()) return true;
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
        await this.removeCopy(block);
      }
    }
  }

  /** A half-written copy would keep a disk full. */
  private removeCopy(block: Block): Promise<void> {
    return this.core.parts.disk.unlink(this.core.blockPath(block, '.new')).catch(() => {});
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
    const { generation, msgs, bytes: liveBytes } = block;
    const cleanBelow = this.space.firstUnapplied();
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
    const install = (): void => {
      this.install(block, made, bytes);
      // What stays for a snapshot is freed by another rewrite.
      const isFinal = made.dead.size === 0;
      const otherBytes = made.size - liveBytes - made.tombstones * emptyRecordBytes;
      this.space.onRewritten(block, {
        buries: made.buries,
        forLeaving: made.forLeaving,
        otherBytes: isFinal ? Math.max(0, otherBytes) : 0,
        cleanBelow: isFinal ? cleanBelow : 0,
      });
      this.note(block, { isCompressionTried: this.core.config.compression === 's2' });
      indexed = this.indexer.onRewritten(block, made.chunks);
    };
    const replace = (): Promise<boolean> => this.replace(block, bytes.file, same, install);
    const isReplaced = await replace().catch((error: unknown) => {
      if (conversion !== undefined || !isOutOfSpace(error) || block.unsettled) throw error;
      return this.withReserve(block, replace, error);
    });
    await indexed;
    return isReplaced;
  }

  /** Tries again with the room that the server holds back. Rejects with `error` if there is no reserve. */
  private withReserve(
    block: Block,
    replace: () => Promise<boolean>,
    error: unknown,
  ): Promise<boolean> {
    const reserve = this.core.parts.space?.reserve;
    if (reserve === undefined) throw error;
    return reserve.lend(async (free) => {
      await free();
      try {
        return await replace();
      } finally {
        await this.removeCopy(block);
      }
    });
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
      if (i % segmentsPerPiece === 0) await this.core.turns.next();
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
    // A few records must not hold the memory of a whole segment.
    made.chunks.push(2 * used < chunk.length ? copyOf(chunk, used) : chunk.subarray(0, used));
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
    const isInOlder =
      older !== undefined &&
      older.number < block.number &&
      this.space.needsTombstones(older, block);
    // The file of a block that has left the stream may come back with a crash.
    const isInLeaving = sequence <= this.remover.pendingThrough;
    if (!isInOlder && !isInLeaving) return made.dead.has(sequence) || sequence >= core.lastSequence;
    if (isInOlder) made.buries.set(older, (made.buries.get(older) ?? 0) + 1);
    else made.forLeaving++;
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
      for (let done = 0; done < bytes.length;) {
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

function copyOf(bytes: Buffer, length: number): Buffer {
  const copy = Buffer.allocUnsafeSlow(length);
  bytes.copy(copy, 0, 0, length);
  return copy;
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
    buries: new Map(),
    forLeaving: 0,
    dead: new Set(),
  };
}
