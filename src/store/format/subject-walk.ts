/**
 * Visits the subjects that match, in pieces, while subjects come and go: each one that is there throughout exactly once.
 *
 * A filter with literal tokens is followed through the tree first, which passes over what cannot match. If that goes on for
 * long, a large part of the subjects is concerned, and the rest is found row by row, which is several times as fast for each.
 */
import type { SubjectCursor } from './subject-cursor.ts';
import type { SubjectFilter, SubjectTest } from './subject-filter.ts';
import type { SubjectIndex } from './subject-index.ts';

/** A step of a walk in order costs as much as so many along the rows. */
export const costInOrder = 4;
/** The walk in order ends when it has looked at this share of all subjects. */
const orderedShareMax = 1 / 16;

export class SubjectWalk {
  private readonly index: SubjectIndex;
  private readonly test: SubjectTest;
  private readonly cursor: SubjectCursor | undefined;
  private orderedLeft: number;
  /** Rows below were visited. */
  private at = 0;

  /** `filter`: the test as a filter, if it is a single one. */
  constructor(index: SubjectIndex, test: SubjectTest, filter?: SubjectFilter) {
    this.index = index;
    this.test = test;
    const narrows = filter !== undefined && index.isNarrowedBy(filter);
    this.cursor = narrows ? index.cursor(filter) : undefined;
    this.orderedLeft = narrows ? Math.ceil(index.size * orderedShareMax) : 0;
  }

  /** Does about as much as a look at `max` rows; false when nothing is left. */
  advance(max: number, visit: (entry: number) => void): boolean {
    const { index, cursor } = this;
    if (cursor !== undefined && this.orderedLeft > 0) return this.inOrder(cursor, max, visit);
    this.at = index.visit(this.at, max, this.test, (entry) => {
      if (cursor?.hasPassed(entry) !== true) visit(entry);
    });
    return this.at < index.rows;
  }

  private inOrder(cursor: SubjectCursor, max: number, visit: (entry: number) => void): boolean {
    for (let cost = 0; cost < max && this.orderedLeft > 0; cost += costInOrder) {
      const entry = cursor.next();
      if (entry < 0) return false;
      this.orderedLeft--;
      if (cursor.isMatch) visit(entry);
    }
    return true;
  }

  /** The subject matches, and will not be visited any more. */
  hasPassed(entry: number): boolean {
    const isBehind = entry < this.at || this.cursor?.hasPassed(entry) === true;
    return isBehind && this.index.isMatch(entry, this.test);
  }
}
