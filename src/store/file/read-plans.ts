/**
 * Hot: chooses where a search gets the matches of its filter from. There are two sources:
 *
 * - **A list of their sequences.** The table of subjects has it if it knows every message of the matching subjects. A short list is
 *   made at once, and a long one in the background, after the reader has had to wait for the disk (match-lists.ts).
 * - **A range of blocks**, which the reader searches one after the other. If few subjects match, the table says between which
 *   blocks they lie, and Bloom filters rule out more.
 *
 * A plan describes the messages that were there when it was made. It stays true, because those can only be removed.
 */
import type { FilterSet } from '../filter-set.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import { MatchLists } from './match-lists.ts';
import type { StoreCore } from './store-core.ts';

export interface ReadPlan {
  /** The plan says nothing about later messages. */
  readonly through: number;
  /** All matches, if the table of subjects knows them and they are not too many. */
  readonly sequences: ArrayLike<number> | undefined;
  readonly firstBlock: number;
  readonly lastBlock: number;
  /** The subjects to look for in Bloom filters. Undefined if there are too many. */
  readonly probes: readonly Buffer[] | undefined;
}

const never = Number.POSITIVE_INFINITY;
const anyBlock = (through: number, sequences?: Float64Array): ReadPlan => ({
  through,
  sequences,
  firstBlock: 0,
  lastBlock: never,
  probes: undefined,
});
const searchAll = anyBlock(never);

export class ReadPlans {
  private readonly core: StoreCore;
  private readonly lists: MatchLists;
  private readonly plans = new WeakMap<FilterSet, ReadPlan>();

  constructor(core: StoreCore) {
    this.core = core;
    this.lists = new MatchLists(core);
  }

  /** The plan for a search from a sequence on, which must not be above the last one. Use it at once. */
  choose(set: FilterSet, from: number): ReadPlan {
    if (set.literal !== undefined) return this.ofSubject(set);
    const list = this.lists.of(set, from);
    if (list !== undefined) return anyBlock(list.through, list.sequences);
    return this.isAtCachedEnd(set, from) ? searchAll : this.covering(set, from);
  }

  /** A reader that keeps up with the stream compares the few new messages, which costs less than a plan. */
  private isAtCachedEnd({ filters }: FilterSet, from: number): boolean {
    const { core } = this;
    if (core.lastSequence - from >= storeSizes.fewSubjects + filters.length) return false;
    const block = core.blocks[core.blockFrom(from)];
    return block?.resident(from) !== undefined;
  }

  /** The plan that says whether this block can have a match. */
  forBlock(set: FilterSet, block: Block): ReadPlan {
    return this.covering(set, block.lastSequence);
  }

  excludes(set: FilterSet, block: Block): boolean {
    const { firstBlock, lastBlock } = this.forBlock(set, block);
    return block.number < firstBlock || block.number > lastBlock;
  }

  /** A search has to wait for the disk. Returns a promise if a list of its matches is tried first. */
  onMiss(set: FilterSet): Promise<void> | undefined {
    const needsNone = set.all || set.literal !== undefined;
    return needsNone || this.plans.get(set)?.sequences !== undefined
      ? undefined
      : this.lists.onMiss(set);
  }

  private covering(set: FilterSet, sequence: number): ReadPlan {
    const known = this.plans.get(set);
    if (known !== undefined && known.through >= sequence) return known;
    const plan = this.ofFewSubjects(set);
    this.plans.set(set, plan);
    return plan;
  }

  /** This is not kept, because the table answers at once, also for the newest message. */
  private ofSubject({ literalBytes }: FilterSet): ReadPlan {
    const { subjects, lastSequence: through } = this.core;
    const { index } = subjects;
    const entry = index.find(literalBytes, 0, literalBytes.length);
    if (entry < 0)
      return { through, sequences: [], firstBlock: 0, lastBlock: 0, probes: undefined };
    return {
      through,
      sequences: subjects.isKnown(entry) ? subjects.messages(entry).sequences : undefined,
      firstBlock: index.firstBlock(entry),
      lastBlock: index.lastBlock(entry),
      probes: undefined,
    };
  }

  private ofFewSubjects(set: FilterSet): ReadPlan {
    const { subjects, lastSequence: through } = this.core;
    const { index } = subjects;
    const entries = index.few(set.filters, storeSizes.fewSubjects);
    if (entries === undefined) return anyBlock(through);
    const total = entries.reduce((sum, entry) => sum + index.total(entry), 0);
    const isListed =
      total <= storeSizes.listedAtOnce && entries.every((one) => subjects.isKnown(one));
    const sequencesOf = (entry: number): number[] => [...subjects.messages(entry).sequences];
    const textOf = (entry: number): Buffer => Buffer.from(index.subject(entry), 'latin1');
    return {
      through,
      sequences: isListed ? Float64Array.from(entries.flatMap(sequencesOf)).sort() : undefined,
      firstBlock: entries.reduce((first, entry) => Math.min(first, index.firstBlock(entry)), never),
      lastBlock: entries.reduce((last, entry) => Math.max(last, index.lastBlock(entry)), 0),
      probes: entries.length <= storeSizes.probedSubjects ? entries.map(textOf) : undefined,
    };
  }
}
