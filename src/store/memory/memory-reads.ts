/**
 * Hot: reads of a memory store. The messages of a subject are a list in both directions. A search in it walks from
 * both ends at the same time, because it does not know which is nearer.
 *
 * A search through the stream looks at a limited number of messages. `search` continues in pieces and remembers its
 * progress with the filter. Questions about many subjects are in subject-questions.ts.
 */

import type { Clock } from '../../platform/clock.ts';
import type { Turns } from '../../platform/work-turns.ts';
import { type FilterSet, FilterSets } from '../filter-set.ts';
import { LastMatches, type LastMatchesHost } from '../last-matches.ts';
import { storeSizes } from '../sizes.ts';
import { SequenceList } from '../sorted-sequences.ts';
import { StoredMsg } from '../stored-msg.ts';
import type { MatchCount } from '../stream-store.ts';
import { SubjectPages } from '../subject-pages.ts';
import { SubjectQuestions } from '../subject-questions.ts';
import type { MemoryState } from './memory-state.ts';

export class MemoryReads implements LastMatchesHost {
  readonly sets = new FilterSets();
  readonly questions: SubjectQuestions;
  readonly lasts: LastMatches;
  readonly pages: SubjectPages;
  private readonly state: MemoryState;
  private readonly scratch = new StoredMsg();
  /** Where the last search without a result stopped. */
  searched = 0;

  constructor(state: MemoryState, turns: Turns, clock: Clock) {
    this.state = state;
    const { index } = state;
    this.questions = new SubjectQuestions(index, turns);
    this.lasts = new LastMatches(index, this.questions, this);
    this.pages = new SubjectPages(index, this.questions, () => clock.monotonicMs());
  }

  // ---- the next one ----

  /** The first sequence from `from` on that matches; -1: none; undefined: await `search`, then ask again. */
  next(from: number, filters: readonly string[]): number | undefined {
    const set = this.sets.of(filters);
    const found = this.nextOf(from, set);
    if (found !== undefined) set.forgetSearch(from);
    return found;
  }

  nextOf(from: number, set: FilterSet): number | undefined {
    const { state } = this;
    const start = Math.max(set.skip(set.searchedTo(from)), state.first);
    if (set.all) return state.next(start);
    if (set.literal !== undefined) return this.nextOfLiteral(start, set);
    return this.nextMatch(start, set);
  }

  /** Afterwards `next` has an answer. */
  async search(from: number, filters: readonly string[], isWanted?: () => boolean): Promise<void> {
    const set = this.sets.of(filters);
    let at = Math.max(set.skip(set.searchedTo(from)), this.state.first);
    for (let found: number | undefined; found === undefined && isWanted?.() !== false;) {
      await this.questions.turns.next();
      found = this.nextMatch(at, set);
      at = found === undefined ? this.searched : found < 0 ? this.state.lastSequence + 1 : found;
    }
    this.sets.keep(set).noteSearched(from, at);
  }

  private nextMatch(from: number, set: FilterSet): number | undefined {
    const { state } = this;
    const { share } = this.questions.turns;
    let misses = 0;
    for (let at = state.next(from); at >= 0; at = state.next(at + 1)) {
      if (this.isMatch(set)) return at;
      if (++misses === storeSizes.missesBeforeIndex) {
        const known = this.nextByIndex(at, set);
        if (known !== undefined) return known;
      } else if (misses >= share) {
        this.searched = at + 1;
        return undefined;
      }
    }
    return -1;
  }

  /** Whether the message at the cursor matches. */
  private isMatch(filter: FilterSet): boolean {
    const { scratch } = this;
    this.state.log.load(scratch);
    return filter.matches(scratch.buffer, scratch.subjectStart, scratch.subjectEnd);
  }

  /** The answer, as far as first and last messages of a few subjects tell; undefined: they do not. */
  private nextByIndex(from: number, set: FilterSet): number | undefined {
    const { index } = this.state;
    let best = -1;
    for (const entry of this.questions.few(set) ?? [-1]) {
      if (entry < 0) return undefined;
      const first = index.firstSequence(entry);
      if (first >= from) best = best < 0 ? first : Math.min(best, first);
      else if (index.lastSequence(entry) >= from) return undefined;
    }
    return best;
  }

  private nextOfLiteral(from: number, { literalBytes }: FilterSet): number {
    const entry = this.state.index.find(literalBytes, 0, literalBytes.length);
    return entry < 0 ? -1 : this.nextOfSubject(from, entry);
  }

  /** Whether the message at the cursor has the subject of this entry. */
  private isOf(entry: number): boolean {
    const { scratch } = this;
    const { index, log } = this.state;
    log.load(scratch);
    const { buffer, subjectStart, subjectEnd } = scratch;
    const { buffer: key, start, length } = index.key(entry);
    if (subjectEnd - subjectStart !== length) return false;
    for (let at = subjectStart; at < subjectEnd; at++) {
      if (buffer[at] !== key[start + at - subjectStart]) return false;
    }
    return true;
  }

  /** The first message of a subject from `from` on; -1 if there is none. */
  nextOfSubject(from: number, entry: number): number {
    const { index, log } = this.state;
    const first = index.firstSequence(entry);
    if (first >= from) return first;
    let back = index.lastSequence(entry);
    if (back < from) return -1;
    // A reader that goes forward has just read the previous message.
    if (log.find(from - 1) && this.isOf(entry)) return log.after;
    for (let ahead = from; ; ahead++) {
      ahead = log.next(ahead);
      if (this.isOf(entry)) return ahead;
      log.find(back);
      const { before } = log;
      if (before < from) return back;
      back = before;
    }
  }

  // ---- the last one ----

  /** 0: there is none; undefined: await `searchLast`, then ask again. */
  last(filter: string): number | undefined {
    const { state } = this;
    const set = this.sets.ofOne(filter);
    if (set.all) return state.msgs === 0 ? 0 : Math.max(0, state.log.previous(state.lastSequence));
    return set.wild ? this.lasts.find(set) : this.lastOfSubject(filter);
  }

  async searchLast(filter: string): Promise<void> {
    const set = this.sets.ofOne(filter);
    await this.lasts.search(set);
    this.sets.keep(set);
  }

  private lastOfSubject(subject: string): number {
    const { index } = this.state;
    const entry = index.findText(subject);
    return entry < 0 ? 0 : index.lastSequence(entry);
  }

  get lastSequence(): number {
    return this.state.lastSequence;
  }

  has(sequence: number): boolean {
    return this.state.find(sequence);
  }

  lastAbove(sequence: number, set: FilterSet): number {
    const { log, lastSequence: last } = this.state;
    for (let at = log.previous(last); at > sequence; at = log.previous(at - 1)) {
      if (this.isMatch(set)) return at;
    }
    return 0;
  }

  // ---- counts ----

  /** As `StreamStore.numPending`. */
  async count(
    from: number,
    filters: readonly string[],
    lastsOnly: boolean,
    tell: (count: MatchCount) => void,
  ): Promise<void> {
    const { state } = this;
    const { index } = state;
    const set = this.sets.of(filters);
    const tellTotal = (total: number): void => tell({ total, through: state.lastSequence });
    if (from > state.lastSequence) return tellTotal(0);
    if (!lastsOnly && (set.all || index.allMatch(set.filters))) {
      return tellTotal(
        from <= state.first ? state.msgs : state.log.count(from, state.lastSequence),
      );
    }
    const worthOf = lastsOnly
      ? (entry: number) => (index.lastSequence(entry) >= from ? 1 : 0)
      : (entry: number) => this.countSince(entry, from);
    return this.questions.sum(set, worthOf, tellTotal);
  }

  /** Messages of a subject from `from` on. */
  private countSince(entry: number, from: number): number {
    const { index, log } = this.state;
    const total = index.total(entry);
    let ahead = index.firstSequence(entry);
    if (ahead >= from) return total;
    let back = index.lastSequence(entry);
    if (back < from) return 0;
    for (let n = 1; ; n++) {
      log.find(back);
      back = log.before;
      if (back < from) return n;
      log.find(ahead);
      ahead = log.after;
      if (ahead >= from) return total - n;
    }
  }

  /** All matches through a sequence. */
  async countUpTo(set: FilterSet, through: number): Promise<number> {
    const { index } = this.state;
    const worthOf = (entry: number): number =>
      index.total(entry) - this.countSince(entry, through + 1);
    let count = 0;
    await this.questions.sum(set, worthOf, (total) => {
      count = total;
    });
    return count;
  }

  /** The last sequence of each subject up to `upTo`, ascending. */
  async multiLast(filters: readonly string[], upTo: number, max: number): Promise<Float64Array> {
    const bound = upTo === 0 ? Number.POSITIVE_INFINITY : upTo;
    const found = new SequenceList(max);
    await this.questions.each(this.sets.of(filters), (entry) => {
      found.push(this.lastUpTo(entry, bound));
    });
    return found.sorted(this.questions.turns);
  }

  /** The last sequence of a subject up to `upTo`; 0: none. */
  lastUpTo(entry: number, upTo: number): number {
    const { index, log } = this.state;
    let back = index.lastSequence(entry);
    let ahead = index.firstSequence(entry);
    if (back <= upTo) return back;
    if (ahead > upTo) return 0;
    // A reader that goes backward has just read the next message.
    if (log.find(upTo + 1) && this.isOf(entry)) return log.before;
    for (;;) {
      log.find(back);
      back = log.before;
      if (back <= upTo) return back;
      log.find(ahead);
      const { after } = log;
      if (after > upTo) return ahead;
      ahead = after;
    }
  }
}

/** Runs of sequences that are not there, from `from` to the last one. */
export function deletedRanges(
  state: MemoryState,
  visit: (first: number, last: number) => boolean,
  from: number,
): void {
  const { log, lastSequence: last } = state;
  if (state.msgs === last - state.first + 1) return;
  for (let at = Math.max(from, state.first); at <= last;) {
    const missing = log.nextMissing(at);
    if (missing > last) return;
    const next = state.next(missing);
    const end = next < 0 ? last : next - 1;
    if (!visit(missing, end)) return;
    at = end + 1;
  }
}
