/**
 * A sum over all matching subjects that is made in pieces while subjects change. The index reports each change
 * before and after it (`SubjectIndex.edit`, `save`), which corrects the sum for subjects that were counted
 * already. So at the end it is what a sum in one go would be at that moment.
 */
import type { SubjectFilter, SubjectTest } from './subject-filter.ts';
import type { SubjectIndex, SubjectWatcher } from './subject-index.ts';
import { SubjectWalk } from './subject-walk.ts';

export class SubjectSum implements SubjectWatcher {
  total = 0;
  private readonly walk: SubjectWalk;
  private readonly worthOf: (entry: number) => number;

  /** `filter`: the test as a filter, if it is a single one. */
  constructor(
    index: SubjectIndex,
    test: SubjectTest,
    worthOf: (entry: number) => number,
    filter?: SubjectFilter,
  ) {
    this.walk = new SubjectWalk(index, test, filter);
    this.worthOf = worthOf;
  }

  /** Visits up to `max` more subjects; false when none is left. */
  advance(max: number): boolean {
    return this.walk.advance(max, (entry) => {
      this.total += this.worthOf(entry);
    });
  }

  onChanging(entry: number): void {
    if (this.walk.hasPassed(entry)) this.total -= this.worthOf(entry);
  }

  onChanged(entry: number): void {
    if (this.walk.hasPassed(entry)) this.total += this.worthOf(entry);
  }

  onCleared(): void {
    this.total = 0;
  }
}
