/**
 * Damage that is found while a store is open: the records of a block are not what the index says. The whole block is
 * checked once. A copy is kept, missing messages are removed from the state, and the block is written again without
 * the unreadable parts, so that they are reported only once.
 */
import type { Applier } from './apply.ts';
import type { Block } from './block.ts';
import type { Indexer } from './block-index/indexer.ts';
import type { Loader } from './loader.ts';
import type { LostSubjects } from './lost-subjects.ts';
import { keepDamaged } from './quarantine.ts';
import type { StoreCore } from './store-core.ts';

export interface DamageParts {
  readonly core: StoreCore;
  readonly loader: Loader;
  readonly indexer: Pick<Indexer, 'discard'>;
  readonly applier: Pick<Applier, 'dropLost'>;
  readonly lostSubjects: LostSubjects;
  /** Nothing may be appended to the block. */
  seal(block: Block): void;
}

export interface Range {
  first: number;
  last: number;
}

export class Damage {
  private readonly parts: DamageParts;
  private readonly seen = new WeakSet<Block>();

  constructor(parts: DamageParts) {
    this.parts = parts;
  }

  /** Some of the block's bytes are not what they should be. */
  onSuspect(block: Block): void {
    const { core, indexer, lostSubjects } = this.parts;
    if (this.seen.has(block)) return;
    this.seen.add(block);
    indexer.discard(block);
    core.listener.onSuspect?.(block.file.path);
    core.track(core.insistOn(() => this.examine(block)).then(() => lostSubjects.running));
  }

  /** Removes a live message that has no record. */
  dropLost(block: Block, sequence: number): void {
    const { core, applier, lostSubjects } = this.parts;
    applier.dropLost(block, sequence);
    const isRunning = lostSubjects.running !== undefined;
    const corrected = lostSubjects.correct();
    if (!isRunning) core.track(corrected);
  }

  private async examine(block: Block): Promise<void> {
    const { core, loader } = this.parts;
    this.parts.seal(block);
    const lost = await this.lostIn(block, loader);
    if (block.removed || core.closed) return;
    const bytes = await loader.readFile(block, await block.file.size());
    const quarantine = await keepDamaged(core.parts, `${block.number}.blk`, bytes);
    if (block.removed || core.closed) return;
    for (const { first, last } of lost) {
      for (let at = first; at <= last; at++) {
        if (!block.holds(at)) continue;
        core.lostSequences.push(at);
        this.dropLost(block, at);
      }
    }
    block.mustCompact = true;
    core.listener.onDamage({ file: block.file.path, what: 'bad records', lost, quarantine });
  }

  /** Live sequences without a record. */
  private async lostIn(block: Block, loader: Loader): Promise<Range[]> {
    await loader.completeTable(block);
    const lost: Range[] = [];
    let at = block.nextLive(1);
    for (let i = 0; i < block.starts.length && at > 0; i++) {
      const segment = block.segments[i] ?? (await loader.segmentAt(block, i));
      if (segment === undefined) return [];
      for (let n = 0; n < segment.count && at > 0; n++) {
        const sequence = segment.sequenceOf(n);
        for (; at > 0 && at < sequence; at = block.nextLive(at + 1)) addToRanges(lost, at);
        if (at === sequence) at = block.nextLive(at + 1);
      }
    }
    for (; at > 0; at = block.nextLive(at + 1)) addToRanges(lost, at);
    return lost;
  }
}

/** Sequences come in ascending order. */
export function addToRanges(ranges: Range[], sequence: number): void {
  const last = ranges[ranges.length - 1];
  if (last !== undefined && last.last + 1 === sequence) last.last = sequence;
  else ranges.push({ first: sequence, last: sequence });
}
