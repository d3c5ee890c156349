/**
 * Questions about many messages: state, counts, last messages, times, deleted ranges. Most are answered from the table
 * of subjects (subject-table.ts); the others load messages from disk, piece by piece. In both cases other clients are
 * served in between.
 */

import type { FilterSet } from '../filter-set.ts';
import { storeSizes } from '../sizes.ts';
import { SequenceList } from '../sorted-sequences.ts';
import {
  type MatchCount,
  type ReadResult,
  type StoreState,
  TooManySubjectsError,
} from '../stream-store.ts';
import type { SubjectQuestions } from '../subject-questions.ts';
import type { Block } from './block.ts';
import { countOfBlock, SubjectCounter } from './block-subjects.ts';
import type { Loader } from './loader.ts';
import type { Reader } from './reader.ts';
import { subjectOffset } from './record.ts';
import type { Segment } from './segment.ts';
import { stagedKinds } from './staged-queue.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';

export class Queries {
  private readonly core: StoreCore;
  private readonly reader: Reader;
  private readonly loader: Loader;
  private readonly questions: SubjectQuestions;

  constructor(core: StoreCore, reader: Reader, loader: Loader) {
    this.core = core;
    this.reader = reader;
    this.loader = loader;
    this.questions = reader.questions;
  }

  state(): StoreState {
    const { core } = this;
    const head = core.msgs > 0 ? core.head : undefined;
    if (head !== undefined) core.settleFirstTime(head);
    const first = core.firstSequence;
    return {
      msgs: core.msgs,
      bytes: core.bytes,
      firstSequence: first,
      lastSequence: core.lastSequence,
      firstTimeHi: head?.firstHi ?? 0,
      firstTimeLo: head?.firstLo ?? 0,
      lastTimeHi: core.lastHi,
      lastTimeLo: core.lastLo,
      numSubjects: core.subjects.size,
      numDeleted: core.msgs === 0 ? 0 : core.lastSequence - first + 1 - core.msgs,
      lost:
        core.lostSequences.length === 0 && core.lostBytes === 0
          ? undefined
          : { msgs: core.lostSequences, bytes: core.lostBytes },
    };
  }

  /** Loads what is missing until the question has an answer. */
  async warmWhile(ask: () => ReadResult): Promise<void> {
    while (!this.core.closed && ask() === 'cold') await this.loadCold();
  }

  /** The same for the next match, which a list of matches may tell without a search. */
  async warmNext(from: number, set: FilterSet): Promise<void> {
    const { reader } = this;
    let at = from;
    while (!this.core.closed && reader.next(at, set, true) === 'cold') {
      if (reader.isPaused) {
        at = reader.coldSequence;
        await this.core.turns.next();
      } else await (reader.lists.onCold(set) ?? this.loadCold());
    }
    if (at > from) set.noteSearched(from, at);
  }

  private async loadCold(): Promise<void> {
    const { coldBlock, coldSequence, coldSet, isColdSingle } = this.reader;
    if (coldSet !== undefined) {
      await this.findLasts();
      await this.reader.lasts.search(coldSet);
    } else if (coldBlock !== undefined) {
      const { loader } = this;
      await (isColdSingle
        ? loader.loadSingle(coldBlock, coldSequence)
        : loader.load(coldBlock, coldSequence));
    }
  }

  // ---- last sequences ----

  /** The last message of a literal subject that is not about to go, as far as can be told without the disk; 0: none. */
  stagedSubjectSequence(subject: string, staging: Staging): number {
    const staged = staging.lastsNow()?.get(subject) ?? 0;
    if (staged > 0 || staging.purgedThrough >= this.core.lastSequence) return staged;
    const entry = this.core.subjects.find(subject);
    return entry < 0 ? 0 : this.lastButRemoving(entry, subject, staging.removing);
  }

  private lastButRemoving(entry: number, subject: string, removing: ReadonlySet<number>): number {
    const { reader } = this;
    const { subjects } = this.core;
    let sequence = subjects.index.lastSequence(entry);
    if (sequence === 0) {
      if (reader.lastOf(entry, subject) !== 'ok') return 0;
      ({ sequence } = reader);
    }
    while (removing.has(sequence)) {
      if (subjects.isKnown(entry)) sequence = subjects.lastOf(entry, sequence - 1);
      else if (reader.lastOfUpTo(entry, subject, sequence - 1) !== 'ok') return 0;
      else ({ sequence } = reader);
    }
    return sequence;
  }

  /** The same for a filter; undefined: it takes longer, ask again when `warmLast` is done and what is staged is settled. */
  stagedMatch(filter: string, staging: Staging): number | undefined {
    const set = this.reader.filterSets.ofOne(filter);
    const staged = lastStaged(set, staging);
    if (staged > 0 || staging.purgedThrough >= this.core.lastSequence) return staged;
    const last = this.reader.lasts.find(set);
    return last !== undefined && staging.removing.has(last) ? undefined : last;
  }

  // ---- counting ----

  async numPending(
    from: number,
    filters: readonly string[],
    lastPerSubject: boolean,
    tell: (count: MatchCount) => void,
  ): Promise<void> {
    const { core } = this;
    const { index } = core.subjects;
    const set = this.reader.filterSets.of(filters);
    const tellTotal = (total: number): void => tell({ total, through: core.lastSequence });
    if (core.msgs === 0 || from > core.lastSequence) return tellTotal(0);
    if (lastPerSubject) {
      await this.findLasts();
      const isCounted = (entry: number): number => (index.lastSequence(entry) >= from ? 1 : 0);
      return this.questions.sum(set, isCounted, tellTotal);
    }
    if (set.all || index.allMatch(set.filters)) return tellTotal(this.countAll(from));
    return this.countMatches(from, set, tell);
  }

  private countAll(from: number): number {
    const { core } = this;
    let count = 0;
    for (let i = core.blockFrom(from); i < core.blocks.length; i++) {
      count += (core.blocks[i] as Block).countFrom(from);
    }
    return count;
  }

  /** Last messages of subjects that were removed, and whose places nobody has looked for yet. */
  private async findLasts(): Promise<void> {
    const { subjects } = this.core;
    for (const entry of [...subjects.withoutLast]) {
      const subject = subjects.withoutLast.has(entry) ? subjects.index.subject(entry) : '';
      if (subject !== '') await this.warmWhile(() => this.reader.last(subject));
    }
  }

  private async countMatches(
    from: number,
    set: FilterSet,
    tell: (count: MatchCount) => void,
  ): Promise<void> {
    const { core } = this;
    const { subjects } = core;
    const { index } = subjects;
    const isWhole = from <= core.firstSequence;
    let isGuess = false;
    let count = 0;
    let through = 0;
    const countFrom = (entry: number): number => {
      if (isWhole || index.firstSequence(entry) >= from) return index.total(entry);
      if (subjects.isKnown(entry)) return subjects.countFrom(entry, from);
      isGuess = true;
      return index.total(entry);
    };
    await this.questions.sum(set, countFrom, (total) => {
      count = total;
      through = core.lastSequence;
      if (!isGuess) tell({ total, through });
    });
    if (!isGuess) return;
    count = await this.countFrom(from, set, through, count);
    while (through < core.lastSequence) {
      const { lastSequence } = core;
      count += await this.countBetween(through + 1, lastSequence, set);
      through = lastSequence;
    }
    tell({ total: count, through, isGuess });
  }

  /** All matches through a sequence. */
  async countThrough(set: FilterSet, through: number): Promise<number> {
    let count = 0;
    let last = 0;
    await this.countMatches(0, set, (counted) => {
      count = counted.total;
      last = counted.through;
    });
    return count - (await this.countBetween(through + 1, last, set));
  }

  /** Matches from `from` through `through`: what is cheaper to walk, the rest or what lies before it. */
  private async countFrom(
    from: number,
    set: FilterSet,
    through: number,
    total: number,
  ): Promise<number> {
    const { core } = this;
    const before = from - core.firstSequence;
    if (before >= through - from) return this.countBetween(from, through, set);
    const earlier = await this.countBetween(core.firstSequence, from - 1, set);
    return Math.max(0, total - earlier);
  }

  private async countBetween(first: number, last: number, set: FilterSet): Promise<number> {
    const { core } = this;
    let count = 0;
    for (let at = first; at <= last && !core.closed; ) {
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
    const isWhole = first <= block.firstSequence && last === block.lastSequence;
    const known = isWhole ? countOfBlock(block, set) : undefined;
    if (known !== undefined) {
      await this.breathe();
      return known;
    }
    const counter = isWhole && block !== core.blocks.at(-1) ? SubjectCounter.of(block) : undefined;
    let count = 0;
    for (let at = block.nextLive(first); at > 0 && at <= last; at = block.nextLive(at)) {
      if (core.closed || block.removed) return count;
      const segment = core.resident(block, at);
      if (segment === undefined) {
        await this.loader.load(block, at);
        continue;
      }
      count += countIn(block, segment, at, last, set);
      counter?.add(segment, at);
      at = Math.max(at, segment.lastSequence) + 1;
      if (segment.count > 256) await this.breathe();
    }
    counter?.finish();
    return count;
  }

  private steps = 0;

  /** Lets others run now and then. */
  private breathe(): Promise<void> | undefined {
    return ++this.steps % 16 === 0 ? this.questions.turns.next() : undefined;
  }

  // ---- the last of many subjects ----

  async multiLast(filters: readonly string[], upTo: number, max: number): Promise<Float64Array> {
    await this.findLasts();
    const { core } = this;
    const { subjects } = core;
    const { index } = subjects;
    const set = this.reader.filterSets.of(filters);
    const bound = upTo > 0 ? upTo : core.lastSequence;
    const found = new SequenceList(max);
    const unsure: string[] = [];
    await this.questions.each(set, (entry) => {
      const last = index.lastSequence(entry);
      if (last <= bound) found.push(last);
      else if (subjects.isKnown(entry)) found.push(subjects.lastOf(entry, bound));
      else if (unsure.length <= storeSizes.searchedSubjects) unsure.push(index.subject(entry));
    });
    if (unsure.length > storeSizes.searchedSubjects) return this.lastsUpTo(set, bound, max);
    for (const subject of unsure) {
      const entry = subjects.find(subject);
      const look = (): ReadResult => this.reader.lastOfUpTo(entry, subject, bound);
      if (entry >= 0) await this.warmWhile(look);
      if (entry >= 0 && look() === 'ok') found.push(this.reader.sequence);
    }
    return found.sorted(this.questions.turns);
  }

  /** Last sequences not above a bound, found by walking up to it. */
  private async lastsUpTo(set: FilterSet, upTo: number, max: number): Promise<Float64Array> {
    const { core } = this;
    const last = new Map<string, number>();
    let at = core.firstSequence;
    while (at <= upTo && !core.closed) {
      const result = this.reader.next(at, set);
      if (result === 'cold') {
        await this.loadCold();
        continue;
      }
      if (result !== 'ok' || this.reader.sequence > upTo) break;
      last.set(this.reader.subject(), this.reader.sequence);
      if (max > 0 && last.size > max) throw new TooManySubjectsError(`more than ${max} subjects`);
      at = this.reader.sequence + 1;
      if (last.size % 1024 === 0) await this.breathe();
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
      if (sequence === 0) return 0;
      let segment = this.core.resident(block, sequence);
      if (segment === undefined) {
        await this.loader.load(block, sequence);
        segment = this.core.resident(block, sequence);
        if (segment === undefined) return 0;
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

/** Puts ranges that touch together. */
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

/** The highest staged message that matches and is not to be removed; 0: there is none. */
function lastStaged(set: FilterSet, { queue, removing, purgedThrough }: Staging): number {
  for (let n = queue.tail - 1; n >= queue.head; n--) {
    const at = n & queue.mask;
    if (queue.kinds[at] !== stagedKinds.message) continue;
    const sequence = queue.sequences[at] as number;
    if (sequence <= purgedThrough || removing.has(sequence)) continue;
    const segment = queue.segments[at] as Segment;
    const start = (queue.ats[at] as number) + subjectOffset;
    const end = start + (queue.subjects[at] as string).length;
    if (set.matches(segment.buffer, start, end)) return sequence;
  }
  return 0;
}
