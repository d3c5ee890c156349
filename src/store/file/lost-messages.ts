/** Reports the messages that the last index.db had, that a rebuild (rebuild.ts) did not find, and whose removal is not recorded. */
import { nanosToBigInt } from '../../base/nanos.ts';
import { storeNames } from '../format/meta-files.ts';
import type { Block } from './block.ts';
import { addToRanges, type Range } from './damage.ts';
import { onlyFrontGoes } from './gone-file.ts';
import type { PriorState, StoreCore } from './store-core.ts';

/** Beyond so many lost messages only their blocks are reported, because an index can name that many in a few bytes. */
const lostMax = 2 ** 22;

/** The results of a rebuild, other than the blocks of the core. */
interface Found {
  /** The last sequence of each block that contains only valid records, by block number. */
  readonly ends: ReadonlyMap<number, number>;
  /** The blocks whose file has no bytes. */
  readonly empty: readonly Block[];
  readonly isRemoved: (sequence: number) => boolean;
}

export class LostMessages {
  private readonly core: StoreCore;
  private readonly prior: PriorState;
  private readonly found: Found;

  constructor(core: StoreCore, prior: PriorState, found: Found) {
    this.core = core;
    this.prior = prior;
    this.found = found;
  }

  async report(): Promise<void> {
    this.findMissing();
    await this.findCut();
  }

  /** Finds the blocks that the index lists and that are missing, where only deletes could have emptied them. */
  private findMissing(): void {
    const { core, prior } = this;
    const { config } = core;
    // Files that are deleted together may disappear in any order, so one without messages can outlast a later one.
    const first = core.blocks.find(({ msgs }) => msgs > 0)?.number ?? Number.POSITIVE_INFINITY;
    for (const block of prior.missing) {
      const isFront = block.number < first && block.lastSequence <= core.lastSequence;
      // A block is removed only when a later one exists.
      const isNewest = block.number > core.highestBlock && block === prior.missing.at(-1);
      const mustBeThere =
        isNewest || this.isAsIndexed(block) || (onlyFrontGoes(config) && !isFront);
      const lost = mustBeThere ? this.lostOf(block, 1) : undefined;
      if (lost !== undefined) this.reportLost(block, lost, 'the block is missing');
    }
  }

  /**
   * Files that end before a message which the index knew. Compaction since then does that too, but it leaves no empty
   * file, and keeps the last sequence.
   */
  private async findCut(): Promise<void> {
    const { core, prior } = this;
    const empty = new Set(this.found.empty.map(({ number }) => number));
    for (const block of prior.present) {
      const isEmpty = empty.has(block.number);
      const end = isEmpty ? 0 : this.found.ends.get(block.number);
      if (end === undefined) continue;
      const isSure = isEmpty || this.isAsIndexed(block);
      const lost = this.lostOf(block, (isSure ? end : core.lastSequence) + 1);
      if (lost === undefined) continue;
      await core.parts.beforeMending?.();
      this.reportLost(block, lost, isEmpty ? 'the block is empty' : 'the block is cut off');
    }
  }

  /** Its last messages cannot have gone since the index was written. */
  private isAsIndexed({ lastHi, lastLo }: Block): boolean {
    const { config, parts } = this.core;
    const ageNs = parts.clock.nowNs() - nanosToBigInt(lastHi, lastLo);
    return this.prior.isCurrent && (config.maxAgeNs <= 0n || ageNs < config.maxAgeNs);
  }

  /**
   * The lost messages of an indexed block, from a sequence on. Undefined if there are none; empty if there are too many to list.
   */
  private lostOf(block: Block, from: number, found?: Block): Range[] | undefined {
    if (block.nextLive(from) === 0) return undefined;
    if (this.core.lostSequences.length >= lostMax) return [];
    const lost = this.liveIn(block, from, found);
    return lost.length === 0 ? undefined : lost;
  }

  /** Counts as lost what the index had in a damaged block, and the rebuild has not found there. */
  countLostIn(found: Block): Range[] {
    const indexed = this.prior.present.find(({ number }) => number === found.number);
    const lost = (indexed && this.lostOf(indexed, 1, found)) ?? [];
    this.count(lost);
    return lost;
  }

  private count(lost: readonly Range[]): number {
    const { lostSequences } = this.core;
    const before = lostSequences.length;
    for (const { first, last } of lost)
      for (let at = first; at <= last; at++) lostSequences.push(at);
    return lostSequences.length - before;
  }

  private reportLost(block: Block, lost: Range[], what: string): void {
    const { core } = this;
    const count = this.count(lost) || block.msgs;
    core.lostBytes += Math.round((block.bytes * count) / block.msgs);
    const file = `${core.parts.path}/${storeNames.messages}/${block.number}.blk`;
    core.listener.onDamage({ file, what, lost, quarantine: undefined });
  }

  /** Messages that the index had, and of whose removal there is no record. */
  private liveIn(block: Block, from: number, found?: Block): Range[] {
    const lost: Range[] = [];
    for (let at = block.nextLive(from); at > 0; at = block.nextLive(at + 1)) {
      if (found?.holds(at) !== true && !this.found.isRemoved(at)) addToRanges(lost, at);
    }
    return lost;
  }
}
