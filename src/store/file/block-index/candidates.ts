/**
 * Uses the table of subjects to find the subjects of a filter that matches only a few, and the range of blocks that
 * has their messages. A search skips all other blocks, and checks the Bloom filters of those in the range.
 */
import type { FilterSet } from '../../filter-set.ts';
import { storeSizes } from '../../sizes.ts';
import type { Block } from '../block.ts';
import type { StoreCore } from '../store-core.ts';

/** With more subjects, a Bloom filter says yes too often to be worth reading. */
const probedMax = 16;

export interface Candidates {
  /** This is true of the messages up to this sequence. It stays true, because old messages can only be removed. */
  readonly through: number;
  readonly firstBlock: number;
  readonly lastBlock: number;
  /** Undefined: there are too many. */
  readonly subjects: readonly Buffer[] | undefined;
}

export class CandidateFinder {
  private readonly core: StoreCore;
  private readonly known = new WeakMap<FilterSet, Candidates>();

  constructor(core: StoreCore) {
    this.core = core;
  }

  /** The result covers at least the messages of this block. */
  of(set: FilterSet, block: Block): Candidates {
    const known = this.known.get(set);
    if (known !== undefined && known.through >= block.lastSequence) return known;
    const found = this.find(set);
    this.known.set(set, found);
    return found;
  }

  /** Whether the block surely has no match. */
  excludes(set: FilterSet, block: Block): boolean {
    const { firstBlock, lastBlock } = this.of(set, block);
    return block.number < firstBlock || block.number > lastBlock;
  }

  private find(set: FilterSet): Candidates {
    const { index } = this.core.subjects;
    const through = this.core.lastSequence;
    const never = Number.POSITIVE_INFINITY;
    const entries = index.few(set.filters, storeSizes.fewSubjects);
    if (entries === undefined)
      return { through, firstBlock: 0, lastBlock: never, subjects: undefined };
    const textOf = (entry: number): Buffer => Buffer.from(index.subject(entry), 'latin1');
    return {
      through,
      firstBlock: entries.reduce((first, entry) => Math.min(first, index.firstBlock(entry)), never),
      lastBlock: entries.reduce((last, entry) => Math.max(last, index.lastBlock(entry)), 0),
      subjects: entries.length <= probedMax ? entries.map(textOf) : undefined,
    };
  }
}
