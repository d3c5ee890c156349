/**
 * Hot: the applied state of a file stream that its parts share: blocks in order, subjects, counts. No part keeps
 * a copy of any of it over an await.
 *
 * Blocks ascend by number and by sequence. One before the last may be without messages when it holds tombstones that older
 * blocks need, or for a moment.
 */

import { firstWhere } from '../../base/first-at-least.ts';
import { type Turns, workTurns } from '../../platform/work-turns.ts';
import { Snapshots } from '../snapshot.ts';
import type { StoreConfig, StoreListener } from '../stream-store.ts';
import { Block } from './block.ts';
import { BlockCache } from './block-cache.ts';
import { DeletionGuard } from './deletion-guard.ts';
import type { LengthSums } from './length-sums.ts';
import { OpenNote } from './open-note.ts';
import type { SavedState } from './saved-state.ts';
import type { FileStoreParts } from './store-parts.ts';
import { SubjectTable } from './subject-table.ts';
import { TimedMessages } from './timed-messages.ts';

/** The last sequence and the blocks according to an index that cannot be used. */
export interface PriorState {
  readonly lastSequence: number;
  readonly lastHi: number;
  readonly lastLo: number;
  /** The blocks whose file is missing. */
  readonly missing: readonly Block[];
  readonly present: readonly Block[];
  /** No message has come or gone since it was written, except by age. */
  readonly isCurrent: boolean;
}

export class StoreCore {
  readonly parts: FileStoreParts;
  readonly turns: Turns;
  readonly cache: BlockCache;
  readonly subjects: SubjectTable;
  readonly timed = new TimedMessages();
  readonly blocks: Block[] = [];
  readonly snapshots = new Snapshots();
  readonly guard: DeletionGuard = new DeletionGuard(this, (what) =>
    this.listener.onDamage({ file: this.parts.path, what, lost: [], quarantine: undefined }),
  );
  readonly openNote: OpenNote;
  /** The background work that `settled` and `close` wait for. */
  readonly works = new Set<Promise<void>>();
  config: StoreConfig;
  listener: StoreListener;
  msgs = 0;
  bytes = 0;
  lastSequence = 0;
  lastHi = 0;
  lastLo = 0;
  /** Highest block number there ever was. */
  highestBlock = 0;
  /** Blocks up to this number are from an earlier run. */
  highestAtStart = 0;
  /** Grows with every change that index.db would show. */
  changes = 0;
  /** How often the file of a block was replaced. */
  rewrites = 0;
  /** The blocks with lower numbers are offloaded or have no messages (local-blocks.ts). */
  offloadedBelow = 0;
  /** Searches for readers end when the store begins to close; changes go on until it is closed. */
  isClosing = false;
  closed = false;
  /** First and last sequences of subjects are known, or will be found by reading the blocks that are said to have them. */
  lastsKnown = true;
  /** The state was rebuilt from the blocks. */
  rebuilt = false;
  /** The state is from an index.db that nats-server has written. */
  hasForeignIndex = false;
  /** The state is from an index.db whose writer keeps the indexes of blocks up to date. */
  hasMarkedIndex = false;
  /** The last program that changed the store keeps the indexes of blocks up to date. */
  keptIndexes = true;
  /** No message below has an id, as a start after a crash or a rebuild has seen. */
  msgIdsFrom = 0;
  /** The state according to an index.db that could not be used. */
  prior: PriorState | undefined = undefined;
  /** Set while a start goes on from that index.db. The table of subjects has its subjects then. */
  saved: SavedState | undefined = undefined;
  /** During a start, the sums from `tnatsd.db` by the number of their block. */
  savedSums: ReadonlyMap<number, LengthSums> | undefined = undefined;
  /** Files of blocks that an index of ours does not know any more: their removal failed. */
  leftovers: Block[] = [];
  /** Blocks in which damage was seen while the index was read. */
  readonly suspects = new Set<Block>();
  lostSequences: number[] = [];
  lostBytes = 0;

  constructor(parts: FileStoreParts, config: StoreConfig, listener: StoreListener) {
    this.parts = parts;
    this.turns = workTurns(parts.scheduler).of(parts.owner ?? '');
    this.subjects = new SubjectTable(parts.random.below(2 ** 32), this);
    this.cache = parts.cache ?? new BlockCache();
    this.openNote = new OpenNote(parts);
    this.config = config;
    this.listener = listener;
  }

  /** Resets to the empty state. Only valid before anything was appended. */
  reset(): void {
    this.subjects.clear();
    this.saved = undefined;
    this.resetBlocks();
  }

  /** The same, but the table of subjects stays. */
  resetBlocks(): void {
    this.leaveCache();
    this.blocks.length = 0;
    this.suspects.clear();
    this.timed.clear();
    this.msgs = 0;
    this.bytes = 0;
    this.lastSequence = 0;
    this.lastHi = 0;
    this.lastLo = 0;
  }

  leaveCache(): void {
    for (const block of this.blocks) {
      this.cache.dropSegments(block);
      this.cache.dropIndex(block);
    }
  }

  /** All messages are gone with their blocks. */
  forgetMessages(): void {
    this.subjects.clear();
    this.timed.clear();
    this.msgs = 0;
    this.bytes = 0;
    this.changes++;
  }

  /** Lets `settled` wait for this work, and reject as it does. */
  track(work: Promise<void>): void {
    const tracked = work.finally(() => this.works.delete(tracked));
    // Callers that wait for the work get the error.
    tracked.catch(() => {});
    this.works.add(tracked);
  }

  /** As in StoreListener. */
  insistOn<T>(work: () => Promise<T>): Promise<T> {
    return this.listener.insistOn?.(work) ?? work();
  }

  /** Limits or age have to remove messages of a block that cannot be read. */
  reportStall(block: Block | undefined, error: Error): void {
    if (this.closed || block?.removed === true) return;
    this.listener.onLimitsStalled?.(block?.file.path ?? this.parts.path, error);
  }

  /** 0 for a stream that never had a message. */
  get firstSequence(): number {
    if (this.msgs > 0) return this.head.firstSequence;
    return this.lastSequence === 0 ? 0 : this.lastSequence + 1;
  }

  /** The block of the first message; there must be one. */
  get head(): Block {
    let i = 0;
    while ((this.blocks[i] as Block).msgs === 0) i++;
    return this.blocks[i] as Block;
  }

  newBlock(number: number, lastSequence: number): Block {
    const { committer, name, path } = this.parts;
    if (number > this.highestBlock) this.highestBlock = number;
    const file = committer.file(`${path}/msgs/${number}.blk`);
    const block = new Block(name, number, file, lastSequence);
    block.sums = this.savedSums?.get(number) ?? block.sums;
    return block;
  }

  /** The last block, when records may be appended to it. */
  tailBlock(): Block | undefined {
    const block = this.blocks[this.blocks.length - 1];
    if (block === undefined || block.closed) return undefined;
    return block.tableComplete ? block : undefined;
  }

  /** Path of a file of a block on disk. */
  blockPath(block: Block, suffix = '.blk'): string {
    return `${this.parts.directory}/msgs/${block.number}${suffix}`;
  }

  /** Index of the first block whose last sequence is not below the given one; `blocks.length`: none. */
  blockFrom(sequence: number): number {
    const { blocks } = this;
    let low = 0;
    let high = blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((blocks[middle] as Block).lastSequence < sequence) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The block that holds a live message; undefined when there is none. */
  blockOf(sequence: number): Block | undefined {
    const { blocks } = this;
    for (let i = this.blockFrom(sequence); i < blocks.length; i++) {
      const block = blocks[i] as Block;
      if (block.holds(sequence)) return block;
      if (block.msgs > 0) return undefined;
    }
    return undefined;
  }

  /** The first block that has a live message from a sequence on. */
  blockWithLive(from: number): Block | undefined {
    const { blocks } = this;
    let i = this.blockFrom(from);
    while (i < blocks.length && blocks[i]!.nextLive(from) === 0) i++;
    return blocks[i];
  }

  /** The first live sequence from the given one on; 0 when there is none. */
  nextLive(from: number): number {
    return this.blockWithLive(from)?.nextLive(from) ?? 0;
  }

  /** Index of the first block whose number is not below the given one. */
  blockNumbered(number: number): number {
    return firstWhere(this.blocks, (block) => block.number >= number);
  }
}
