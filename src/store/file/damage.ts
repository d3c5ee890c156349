/**
 * Damage that is found while a store is open: the records of a block are not what the index says. The whole block is
 * checked once. A copy is kept, missing messages are removed from the state, and the block is written again without
 * the unreadable parts, so that they are reported only once.
 */
import type { Block } from './block.ts';
import type { Loader } from './loader.ts';
import { keepDamaged } from './quarantine.ts';
import type { StoreCore } from './store-core.ts';

export interface DamageHost {
  /** A live message has no record. */
  dropLost(block: Block, sequence: number): void;
  /** Nothing may be appended to the block. */
  seal(block: Block): void;
}

export interface Range {
  first: number;
  last: number;
}

export class Damage {
  private readonly core: StoreCore;
  private readonly host: DamageHost;
  private readonly seen = new WeakSet<Block>();

  constructor(core: StoreCore, host: DamageHost) {
    this.core = core;
    this.host = host;
  }

  /** False: the block was looked at before. */
  isNew(block: Block): boolean {
    if (this.seen.has(block)) return false;
    this.seen.add(block);
    return true;
  }

  async examine(block: Block, loader: Loader): Promise<void> {
    const { core } = this;
    this.host.seal(block);
    const lost = await this.lostIn(block, loader);
    if (block.removed || core.closed) return;
    const bytes = await loader.readFile(block, await block.file.size());
    const quarantine = await keepDamaged(core.parts, `${block.number}.blk`, bytes);
    if (block.removed || core.closed) return;
    for (const { first, last } of lost) {
      for (let at = first; at <= last; at++) {
        if (!block.holds(at)) continue;
        core.lostSequences.push(at);
        this.host.dropLost(block, at);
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
