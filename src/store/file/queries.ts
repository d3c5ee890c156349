/**
 * Questions about many messages: state, counts, last messages, times, deleted ranges. Most are answered from the table
 * of subjects (subject-table.ts); the others from the indexes of blocks, or by loading messages. In all cases other clients are
 * served in between.
 */

import type { FilterSet } from '../filter-set.ts';
import { storeSizes } from '../sizes.ts';
import { SequenceList } from '../sorted-sequences.ts';
import {
  type MatchCount,
  StoreClosedError,
  type StoreState,
  TooManySubjectsError,
} from '../stream-store.ts';
import type { SubjectQuestions } from '../subject-questions.ts';
import type { Block } from './block.ts';
import type { IndexRows } from './block-index/rows.ts';
import type { Loader } from './loader.ts';
import { isMiss } from './miss.ts';
import type { Reader } from './reader.ts';
import type { Searches } from './searches.ts';
import type { Segment } from './segment.ts';
import type { StoreCore } from './store-core.ts';

export class Queries {
  private readonly core: StoreCore;
  private readonly reader: Reader;
  private readonly loader: Loader;
  private readonly searches: Searches;
  private readonly questions: SubjectQuestions;

  constructor(core: StoreCore, reader: Reader, loader: Loader, searches: Searches) {
    this.searches = searches;
    this.core = core;
    this.reader = reader;
    this.loader = loader;
    this.questions = reader.questions;
  }

  state(): StoreState {
    const { core } = this;
    const head = core.msgs > 0 ? core.head : undefined;
    head?.settleFirstTime();
    const first = head?.firstSequence ?? core.firstSequence;
    return {
      msgs: core.msgs,
      bytes: core.bytes,
      firstSequence: first,
      lastSequence: core.lastSequence,
      firstTimeHi: head?.firstHi ?? 0,
      firstTimeLo: head?.firstLo ?? 0,
      lastTimeHi: core.lastHi,
      lastTimeLo: core.lastLo,
      numSubjects: core.subjects.index.size,
      numDeleted: core.msgs === 0 ? 0 : core.lastSequence - first + 1 - core.msgs,
      lost:
        core.lostSequences.length === 0 && core.lostBytes === 0
          ? undefined
          : { msgs: core.lostSequences, bytes: core.lostBytes },
    };
  }

  // ---- counting ----

  async numPending(
    from: number,
    filters: readonly string[],
    lastPerSubject: boolean,
    tell: (count: MatchCount) => void,
    until?: number,
  ): Promise<void> {
    const { core } = this;
    const { index } = core.subjects;
    const set = this.reader.filterSets.of(filters);
    const tellTotal = (total: number): void => tell({ total, through: core.lastSequence });
    if (core.msgs === 0 || from > core.lastSequence) return tellTotal(0);
    if (lastPerSubject) return this.countLasts(from, set, tell);
    if (set.all || index.allMatch(set.filters)) return tellTotal(this.countAll(from));
    return this.countMatches(from, set, tell, until);
  }

  private countAll(from: number): number {
    const { core } = this;
    let count = 0;
    for (let i = core.blockFrom(from); i < core.blocks.length; i++) {
      count += (core.blocks[i] as Block).countFrom(from);
    }
    return count;
  }

  private async countLasts(
    from: number,
    set: FilterSet,
    tell: (count: MatchCount) => void,
  ): Promise<void> {
    const { core } = this;
    const { index, withoutLast } = core.subjects;
    const unknown = [...withoutLast.keys()].filter((entry) => index.isMatch(entry, set));
    for (const subject of unknown.map((entry) => index.subject(entry))) {
      await this.searches.lastOf(subject);
    }
    let isGuess = false;
    const isCounted = (entry: number): number => {
      const last = index.lastSequence(entry);
      // Its last message was removed a moment ago.
      if (last === 0) isGuess = true;
      return (last || (withoutLast.get(entry) ?? 0)) >= from ? 1 : 0;
    };
    return this.questions.sum(set, isCounted, (total) =>
      tell({ total, through: core.lastSequence, ...(isGuess && { isGuess }) }),
    );
  }

  private async countMatches(
    from: number,
    set: FilterSet,
    tell: (count: MatchCount) => void,
    until?: number,
  ): Promise<void> {
    const { core } = this;
    const { subjects } = core;
    const { index } = subjects;
    const isWhole = from <= core.firstSequence;
    let isGuess = false;
    const countFrom = (entry: number): number => {
      if (isWhole || index.firstSequence(entry) >= from) return index.total(entry);
      if (subjects.isKnown(entry)) return subjects.countFrom(entry, from);
      isGuess = true;
      return index.total(entry);
    };
    let isTold = false;
    await this.questions.sum(set, countFrom, (total) => {
      isTold = !isGuess;
      if (isTold) tell({ total, through: core.lastSequence });
    });
    if (isTold) return;
    let { count, through } = await this.countFrom(from, set);
    if (until !== undefined && from <= until && until <= through) {
      count -= await this.countBetween(until + 1, through, set);
      return tell({ total: count, through: until, isGuess });
    }
    while (through < core.lastSequence) {
      const { lastSequence } = core;
      count += await this.countBetween(through + 1, lastSequence, set);
      through = lastSequence;
    }
    tell({ total: count, through, isGuess });
  }

  /** All matches through a sequence. */
  async countThrough(set: FilterSet, through: number): Promise<number> {
    if (set.all) return this.core.msgs - this.countAll(through + 1);
    let count = 0;
    let last = 0;
    await this.countMatches(0, set, (counted) => {
      count = counted.total;
      last = counted.through;
    });
    return count - (await this.countBetween(through + 1, last, set));
  }

  /** Reads the rest of the stream, or what lies before `from` if that is less. */
  private async countFrom(
    from: number,
    set: FilterSet,
  ): Promise<{ count: number; through: number }> {
    const { core } = this;
    const { index } = core.subjects;
    if (from - core.firstSequence < core.lastSequence - from) {
      const countBefore = (): number => core.msgs - this.countAll(from);
      let all = { total: 0, through: 0, before: 0 };
      await this.questions.sum(
        set,
        (entry) => index.total(entry),
        (total) => (all = { total, through: core.lastSequence, before: countBefore() }),
      );
      const earlier = await this.countBetween(core.firstSequence, from - 1, set);
      // Otherwise the total has earlier messages that were removed before they could be counted.
      if (countBefore() === all.before) return { count: all.total - earlier, through: all.through };
    }
    const through = core.lastSequence;
    return { count: await this.countBetween(from, through, set), through };
  }

  private async countBetween(first: number, last: number, set: FilterSet): Promise<number> {
    const { core } = this;
    let count = 0;
    for (let at = first; at <= last && !core.closed;) {
      const block = core.blocks[core.blockFrom(at)];
      if (block === undefined) break;
      const through = Math.min(last, block.lastSequence);
      count += await this.countInBlock(block, at, through, set);
      at = through + 1;
    }
    return count;
  }

  private async countInBlock(
    block: Block,
    first: number,
    last: number,
    set: FilterSet,
  ): Promise<number> {
    const { core } = this;
    if (set.all) return block.countFrom(first) - block.countFrom(last + 1);
    const { indexes } = this.reader;
    let count = 0;
    for (let at = block.nextLive(first); at > 0 && at <= last; at = block.nextLive(at)) {
      if (core.closed || block.removed) return count;
      const segment = block.resident(at);
      const isIndexed = segment === undefined || block.hasIndex;
      const matches = isIndexed ? indexes.matches(block, set) : undefined;
      if (matches !== undefined) {
        count += countRows(block, matches, at, last);
        if (matches.count > 256) await this.breathe();
        return count;
      }
      if (segment === undefined) {
        await (block.hasIndex ? indexes.load(block, set) : this.loader.load(block, at));
        continue;
      }
      count += countIn(block, segment, at, last, set);
      at = Math.max(at, segment.lastSequence) + 1;
      if (segment.count > 256) await this.breathe();
    }
    return count;
  }

  private steps = 0;

  /** Yields to other work now and then. */
  private breathe(): Promise<void> | undefined {
    return ++this.steps % 16 === 0 ? this.questions.turns.next() : undefined;
  }

  // ---- the last of many subjects ----

  async multiLast(filters: readonly string[], upTo: number, max: number): Promise<Float64Array> {
    const { subjects } = this.core;
    const { index } = subjects;
    const set = this.reader.filterSets.of(filters);
    const bound = upTo > 0 ? upTo : Number.POSITIVE_INFINITY;
    const searchedMax = upTo > 0 ? storeSizes.searchedSubjects : Number.POSITIVE_INFINITY;
    const found = new SequenceList(max);
    const unsure: string[] = [];
    await this.questions.each(set, (entry) => {
      const last = index.lastSequence(entry);
      if (last > 0 && last <= bound) found.push(last);
      else if (subjects.isKnown(entry)) found.push(subjects.lastOf(entry, bound));
      else if (unsure.length <= searchedMax) unsure.push(index.subject(entry));
    });
    if (unsure.length > searchedMax) return this.lastsUpTo(set, bound, max);
    for (const subject of unsure) found.push(await this.searches.lastUpTo(subject, bound));
    return found.sorted(this.questions.turns);
  }

  /** Last sequences not above a bound, found by walking up to it. */
  private async lastsUpTo(set: FilterSet, upTo: number, max: number): Promise<Float64Array> {
    const { reader } = this;
    const { turns } = this.questions;
    const last = new Map<string, number>();
    for (let at = 1, looked = 1; at <= upTo; looked++) {
      const result = reader.next(at, set);
      if (isMiss(result)) {
        at = result.sequence;
        if (at <= upTo) await this.searches.loadForRead(result);
        continue;
      }
      if (result !== 'ok' || reader.sequence > upTo) break;
      last.set(reader.summarize().subject, reader.sequence);
      if (max > 0 && last.size > max) throw new TooManySubjectsError(`more than ${max} subjects`);
      at = reader.sequence + 1;
      if (looked % turns.share === 0) await turns.next();
    }
    return Float64Array.from(last.values()).sort();
  }

  // ---- times, gaps ----

  async sequenceFromTime(hi: number, lo: number): Promise<number> {
    const { core } = this;
    for (const block of [...core.blocks]) {
      if (block.msgs === 0 || block.removed || before(block.lastHi, block.lastLo, hi, lo)) continue;
      const found = await this.searchTime(block, hi, lo);
      if (found > 0) return found;
    }
    return core.lastSequence + 1;
  }

  /** The first live message of a block not before a time; 0 when there is none. */
  private async searchTime(block: Block, hi: number, lo: number): Promise<number> {
    let at = block.firstSequence;
    for (;;) {
      const sequence = block.nextLive(at);
      if (sequence === 0 || block.removed) return 0;
      const segment = block.resident(sequence);
      if (segment === undefined) {
        if (this.core.isClosing) throw new StoreClosedError();
        await this.loader.load(block, sequence);
        continue;
      }
      const found = firstNotBefore(block, segment, sequence, hi, lo);
      if (found > 0) return found;
      at = Math.max(sequence, segment.lastSequence) + 1;
    }
  }

  deletedRanges(visit: (first: number, last: number) => boolean, from: number): void {
    const { core } = this;
    if (core.msgs === 0) return;
    const merge = new RangeMerger(visit);
    let next = Math.max(from, core.firstSequence);
    for (let i = core.blockFrom(next); i < core.blocks.length; i++) {
      const block = core.blocks[i] as Block;
      if (block.msgs === 0) continue;
      if (block.firstSequence > next && !merge.add(next, block.firstSequence - 1)) return;
      let going = true;
      block.deleted?.ranges((first, last) => {
        going = merge.add(first, last);
        return going;
      }, next);
      if (!going) return;
      next = block.lastSequence + 1;
    }
    if (next <= core.lastSequence && !merge.add(next, core.lastSequence)) return;
    merge.end();
  }
}

/** Merges adjacent ranges. */
class RangeMerger {
  private readonly visit: (first: number, last: number) => boolean;
  private first = 0;
  private last = 0;

  constructor(visit: (first: number, last: number) => boolean) {
    this.visit = visit;
  }

  add(first: number, last: number): boolean {
    if (this.last + 1 === first) {
      this.last = last;
      return true;
    }
    const going = this.last === 0 || this.visit(this.first, this.last);
    this.first = first;
    this.last = last;
    return going;
  }

  end(): void {
    if (this.last > 0) this.visit(this.first, this.last);
  }
}

function before(hi: number, lo: number, otherHi: number, otherLo: number): boolean {
  return hi < otherHi || (hi === otherHi && lo < otherLo);
}

function countRows(block: Block, rows: IndexRows, first: number, last: number): number {
  const end = rows.rowFrom(last + 1);
  let count = 0;
  for (let row = rows.rowFrom(first); row < end; row++)
    if (block.holds(rows.sequenceOf(row))) count++;
  return count;
}

function countIn(
  block: Block,
  segment: Segment,
  first: number,
  last: number,
  set: FilterSet,
): number {
  let count = 0;
  let index = segment.nextMatch(segment.indexFrom(first), set);
  while (index < segment.count) {
    const sequence = segment.sequenceOf(index);
    if (sequence > last) break;
    if (block.holds(sequence)) count++;
    index = segment.nextMatch(index + 1, set);
  }
  return count;
}

function firstNotBefore(
  block: Block,
  segment: Segment,
  from: number,
  hi: number,
  lo: number,
): number {
  for (let i = segment.indexFrom(from); i < segment.count; i++) {
    const at = segment.offsets[i] as number;
    const { view } = segment;
    if (before(view.getUint32(at + 16, true), view.getUint32(at + 12, true), hi, lo)) continue;
    const sequence = segment.sequenceOf(i);
    if (block.holds(sequence)) return sequence;
  }
  return 0;
}
