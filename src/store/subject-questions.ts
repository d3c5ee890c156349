/**
 * Questions about many subjects, the same for streams on disk and in memory. Small ones are answered at once, large
 * ones in pieces, each in its own turn of the event loop (platform/work-turns.ts), while messages come and go.
 */

import type { Turns } from '../platform/work-turns.ts';
import type { FilterSet } from './filter-set.ts';
import type { SubjectIndex } from './format/subject-index.ts';
import { SubjectSum } from './format/subject-sum.ts';
import { costInOrder, SubjectWalk } from './format/subject-walk.ts';
import { storeSizes } from './sizes.ts';

export class SubjectQuestions {
  private readonly index: SubjectIndex;
  readonly turns: Turns;

  constructor(index: SubjectIndex, turns: Turns) {
    this.index = index;
    this.turns = turns;
  }

  /** How many steps of an ordered walk fit into one turn. */
  get orderedShare(): number {
    return Math.ceil(this.turns.share / costInOrder);
  }

  /** In a large index even the first piece waits for its turn, because many clients may ask at once. */
  private get isLarge(): boolean {
    return this.index.rows > this.turns.share;
  }

  /** The entries that match, when they are few. */
  few({ filters }: FilterSet): number[] | undefined {
    return this.index.few(filters, this.orderedShare);
  }

  private fewAtOnce(set: FilterSet): number[] | undefined {
    return this.isLarge ? this.index.few(set.filters, storeSizes.subjectsAtOnce) : this.few(set);
  }

  /** Sums over all subjects that match. `tell` is called with the sum at the moment when it is exact. */
  async sum(
    set: FilterSet,
    worthOf: (entry: number) => number,
    tell: (total: number) => void,
  ): Promise<void> {
    const { index, turns } = this;
    const few = this.fewAtOnce(set);
    if (few !== undefined) {
      tell(few.reduce((sum, entry) => sum + worthOf(entry), 0));
      return;
    }
    const sum = new SubjectSum(index, set, worthOf, set.single);
    index.watch(sum);
    try {
      if (this.isLarge) await turns.next();
      while (sum.advance(turns.share)) await turns.next();
      tell(sum.total);
    } finally {
      index.unwatch(sum);
    }
  }

  /** Visits each subject that matches and is there throughout once, and perhaps others. */
  async each(set: FilterSet, visit: (entry: number) => void): Promise<void> {
    const { index, turns } = this;
    const few = this.fewAtOnce(set);
    if (few !== undefined) {
      few.forEach(visit);
      return;
    }
    const walk = new SubjectWalk(index, set, set.single);
    if (this.isLarge) await turns.next();
    while (walk.advance(turns.share, visit)) await turns.next();
  }
}
