/**
 * The last message that matches a filter with wildcards. If few subjects match, the index has it. Otherwise it is usually among
 * the newest messages, and if not, the subjects are searched, and the result is remembered with the filter. From then on only newer messages have to be
 * checked.
 */

import type { FilterSet } from './filter-set.ts';
import type { SubjectIndex } from './format/subject-index.ts';
import { storeSizes } from './sizes.ts';
import type { SubjectQuestions } from './subject-questions.ts';

export interface LastMatchesHost {
  readonly lastSequence: number;
  /** There is a message with this sequence. */
  has(sequence: number): boolean;
  /** The last match above a sequence; 0: none; undefined: that is not in memory. */
  lastAbove(sequence: number, set: FilterSet): number | undefined;
}

export class LastMatches {
  private readonly index: SubjectIndex;
  private readonly questions: SubjectQuestions;
  private readonly host: LastMatchesHost;

  constructor(index: SubjectIndex, questions: SubjectQuestions, host: LastMatchesHost) {
    this.index = index;
    this.questions = questions;
    this.host = host;
  }

  /** Its sequence; 0: there is none; undefined: ask again after `search`. */
  find(set: FilterSet): number | undefined {
    const { host } = this;
    const { lastSequence } = host;
    const isKnown = set.lastThrough >= lastSequence - storeSizes.newestMessages;
    const ofFew = isKnown
      ? undefined
      : this.lastAmong(set, this.index.few(set.filters, storeSizes.fewSubjects));
    if (ofFew !== undefined) return ofFew;
    const above = isKnown ? set.lastThrough : Math.max(0, lastSequence - storeSizes.newestMessages);
    const newest = host.lastAbove(above, set);
    if (newest === undefined) return undefined;
    if (newest > 0) return set.noteLast(newest, lastSequence);
    if (above === 0) return set.noteLast(0, lastSequence);
    if (isKnown && (set.last === 0 || host.has(set.last))) {
      return set.noteLast(set.last, lastSequence);
    }
    return this.lastAmong(set, this.questions.few(set));
  }

  private lastAmong(set: FilterSet, entries: readonly number[] | undefined): number | undefined {
    const lasts = entries?.map((entry) => this.index.lastSequence(entry));
    if (lasts === undefined || lasts.includes(0)) return undefined;
    return set.noteLast(
      lasts.reduce((a, b) => Math.max(a, b), 0),
      this.host.lastSequence,
    );
  }

  /** `findLast` finds the last message of a subject for which the index does not have it, or gives up with undefined. */
  async search(
    set: FilterSet,
    findLast?: (subject: string) => Promise<number | undefined>,
  ): Promise<void> {
    const { host, index } = this;
    const { lastSequence } = host;
    const unknown: string[] = [];
    let last = 0;
    await this.questions.each(set, (entry) => {
      if (index.lastSequence(entry) === 0) unknown.push(index.subject(entry));
      last = Math.max(last, index.lastSequence(entry));
    });
    for (const subject of unknown) {
      const found = await findLast?.(subject);
      if (found === undefined) return;
      last = Math.max(last, found);
    }
    // Check all messages that arrived meanwhile, however many, so that a busy stream does not restart the search.
    const newest = host.lastAbove(lastSequence, set);
    if (newest === undefined) set.noteLast(last, lastSequence);
    else set.noteLast(newest || last, host.lastSequence);
  }
}
