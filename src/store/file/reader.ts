/**
 * Hot: finds and reads applied messages in memory. Nothing here waits: a search that needs more returns a `Miss`, which says
 * what to load. Budget: no allocation for `read` and `readNext` of all subjects.
 *
 * A search with a filter follows the plan for it (read-plans.ts). It takes its matches from a list, or goes from block to block. In a
 * block it looks through the segments that are in the cache. At the first one that is not, it asks the block's index. So a search may
 * find a message whose record is not in memory. Segments are loaded instead if the block has no index, or if the filter is known to
 * match in most of them.
 */

import { firstAtLeast } from '../../base/first-at-least.ts';
import { isLiteral } from '../../subject/tokens.ts';
import { FoundMsg } from '../changes/store-backend.ts';
import { type FilterSet, FilterSets } from '../filter-set.ts';
import { LastMatches, type LastMatchesHost } from '../last-matches.ts';
import { storeSizes } from '../sizes.ts';
import type { StoredMsg } from '../stored-msg.ts';
import type { ReadResult } from '../stream-store.ts';
import { SubjectQuestions } from '../subject-questions.ts';
import type { Block } from './block.ts';
import type { Indexes } from './block-index/indexes.ts';
import type { IndexRows } from './block-index/rows.ts';
import { isMiss, type Miss, type Search } from './miss.ts';
import type { ReadPlan } from './read-plans.ts';
import { fillFound, fillMsg } from './record.ts';
import type { Segment } from './segment.ts';
import type { StoreCore } from './store-core.ts';

export class Reader implements LastMatchesHost {
  readonly filterSets = new FilterSets();
  readonly all = this.filterSets.ofOne('>');
  readonly questions: SubjectQuestions;
  readonly lasts: LastMatches;
  readonly indexes: Indexes;
  /** The result of the last `locate` or search. Without a segment, `at` is its row in `rows`. */
  segment: Segment | undefined = undefined;
  at = 0;
  sequence = 0;
  /** The same result, after `summarize`. */
  readonly found = new FoundMsg();
  private rows: IndexRows | undefined = undefined;
  /** How many more messages the current search may pass over. */
  private passesLeft = 0;
  private readonly core: StoreCore;

  constructor(core: StoreCore, indexes: Indexes) {
    this.indexes = indexes;
    this.core = core;
    const { index } = core.subjects;
    this.questions = new SubjectQuestions(index, core.turns);
    this.lasts = new LastMatches(index, this.questions, this);
  }

  // ---- by sequence ----

  /** Turns the result of a search for a record into that of a read. */
  take(result: Search, into: StoredMsg): ReadResult {
    if (result !== 'ok') return isMiss(result) ? 'cold' : result;
    fillMsg(this.segment as Segment, this.at, into);
    return result;
  }

  /** Finds a live message: `segment`, `at`. */
  locate(sequence: number): Search {
    const block = this.core.blockOf(sequence);
    return block === undefined ? 'none' : this.locateIn(block, sequence);
  }

  /** The same, when the block is known. */
  locateIn(block: Block, sequence: number): Search {
    const segment = block.resident(sequence);
    if (segment === undefined) {
      const single = block.singles?.get(sequence);
      if (single === undefined) return { need: 'record', block, sequence, filter: this.all };
      return this.stopAt(single, 0, sequence);
    }
    const at = segment.find(sequence);
    if (at < 0) return 'damaged';
    this.core.cache.touch(segment);
    return this.stopAt(segment, at, sequence);
  }

  /** Finds only the subject and size of a live message, for callers that scan the stream. */
  describe(block: Block, sequence: number): Search {
    const result = this.locateIn(block, sequence);
    if (!isMiss(result)) return result;
    const rows = this.indexes.rowsOf(block);
    if (rows !== undefined) return this.stopAtRow(rows, rows.rowFrom(sequence));
    return { ...result, need: block.hasIndex ? 'index' : 'segment' };
  }

  /** Makes this record the result. */
  stopAt(segment: Segment, at: number, sequence: number): 'ok' {
    this.segment = segment;
    this.at = at;
    this.sequence = sequence;
    this.rows = undefined;
    return 'ok';
  }

  private stopAtRow(rows: IndexRows, row: number): 'ok' {
    this.segment = undefined;
    this.at = row;
    this.sequence = rows.sequenceOf(row);
    this.rows = rows;
    return 'ok';
  }

  /** Reads what limits and tombstones need to know of the result. */
  summarize(): FoundMsg {
    const { found, segment, rows, at } = this;
    found.sequence = this.sequence;
    if (segment !== undefined) fillFound(segment, at, found);
    else found.set(this.sequence, rows!.subjectOf(at), rows!.sizes[at]!, 0, 0);
    return found;
  }

  // ---- forward ----

  /** Like `next`, but the result is `ok` only when the record is in memory. */
  nextRecord(from: number, filter: FilterSet): Search {
    for (let at = from; ; at = this.sequence + 1) {
      const result = this.next(at, filter);
      if (result !== 'ok' || this.segment !== undefined) return result;
      const located = this.locate(this.sequence);
      if (located === 'ok') return located;
      if (isMiss(located)) return { ...located, filter };
    }
  }

  /** Finds the first live message from `from` on that matches. Damaged ones are passed over. */
  next(from: number, filter: FilterSet): Search {
    return filter.all ? this.nextOfAll(from) : this.nextMatch(from, filter);
  }

  /** The same without a filter. Its result is `ok` only when the record is in memory. */
  nextOfAll(from: number): Search {
    const { blocks } = this.core;
    for (let i = this.core.blockFrom(from); i < blocks.length; i++) {
      const block = blocks[i]!;
      for (let at = block.nextLive(from); at > 0; at = block.nextLive(at + 1)) {
        const result = this.locateIn(block, at);
        if (result === 'ok') return result;
        if (isMiss(result)) return { ...result, need: 'segment' };
      }
    }
    return 'none';
  }

  private nextMatch(from: number, filter: FilterSet): Search {
    const { lastSequence } = this.core;
    this.passesLeft = storeSizes.passesPerPiece;
    let result: Search = 'none';
    for (let at = Math.max(filter.skip(from), 1); result === 'none' && at <= lastSequence;) {
      const plan = this.indexes.plans.choose(filter, at);
      result =
        plan.sequences === undefined
          ? this.nextInBlocks(at, filter, plan)
          : this.nextListed(at, filter, plan.sequences);
      at = plan.through + 1;
    }
    let to = result === 'ok' ? this.sequence : lastSequence + 1;
    if (isMiss(result)) to = result.sequence;
    if (to > from) filter.noteEmpty(from, to);
    return result;
  }

  /** The list may have messages that were removed since it was made. */
  private nextListed(from: number, filter: FilterSet, sequences: ArrayLike<number>): Search {
    for (let i = firstAtLeast(sequences, from); i < sequences.length; i++) {
      const result = this.locate(sequences[i]!);
      if (result === 'ok') return result;
      if (isMiss(result))
        return filter.literal === undefined ? this.inIndex(result, filter) : result;
    }
    return 'none';
  }

  /** Looks for a match, whose record is not in memory, in what the cache has of the block's index. */
  private inIndex(miss: Miss, filter: FilterSet): Search {
    const rows = this.indexes.matches(miss.block, filter);
    const row = rows?.rowFrom(miss.sequence) ?? 0;
    return rows?.sequenceOf(row) === miss.sequence
      ? this.stopAtRow(rows, row)
      : { ...miss, filter };
  }

  private nextInBlocks(from: number, filter: FilterSet, plan: ReadPlan): Search {
    const { core } = this;
    const first = Math.max(core.blockFrom(from), core.blockNumbered(plan.firstBlock));
    for (let index = first; index < core.blocks.length; index++) {
      const block = core.blocks[index] as Block;
      if (block.msgs === 0) continue;
      if (block.number > plan.lastBlock || block.firstSequence > plan.through) break;
      const result = this.nextIn(block, Math.max(from, block.firstSequence), filter);
      if (result !== 'none') return result;
    }
    return 'none';
  }

  private nextIn(block: Block, from: number, filter: FilterSet): Search {
    const { core } = this;
    let sequence = block.nextLive(from);
    while (sequence > 0) {
      const segment = block.resident(sequence);
      if (this.passesLeft <= 0) return { need: 'turn', block, sequence, filter };
      if (segment === undefined) return this.askIndex(block, sequence, filter, 1);
      const first = segment.indexFrom(sequence);
      let index = segment.nextMatch(first, filter);
      while (index < segment.count) {
        const found = segment.sequenceOf(index);
        if (found > block.lastSequence) return 'none';
        if (block.holds(found)) {
          core.cache.touch(segment);
          return this.stopAt(segment, segment.offsets[index] as number, found);
        }
        index = segment.nextMatch(index + 1, filter);
      }
      this.passesLeft -= segment.count - first;
      sequence = this.afterSegment(block, sequence);
    }
    return 'none';
  }

  /** The nearest match in the block from a live message on, in the direction of `step`. */
  private askIndex(block: Block, from: number, filter: FilterSet, step: 1 | -1): Search {
    const { indexes } = this;
    const rows = filter.all ? undefined : indexes.matches(block, filter);
    if (rows === undefined) {
      const need = !filter.all && indexes.isWorthLoading(block, filter) ? 'index' : 'segment';
      return { need, block, sequence: from, filter };
    }
    this.passesLeft--;
    let row = step > 0 ? rows.rowFrom(from) : rows.rowFrom(from + 1) - 1;
    for (; row >= 0 && row < rows.count; row += step) {
      if (block.holds(rows.sequenceOf(row))) return this.stopAtRow(rows, row);
    }
    return 'none';
  }

  /** The first live sequence behind the segment of `sequence`; 0 when there is none. */
  private afterSegment(block: Block, sequence: number): number {
    const index = block.segmentOf(sequence);
    const floor = block.floors[index + 1];
    if (floor !== undefined) return block.nextLive(floor);
    return block.tableComplete ? 0 : block.nextLive(block.tableLast + 1);
  }

  // ---- backward ----

  /** Finds the last live message that matches. `unknown`: the subjects have to be searched first (`LastMatches.search`). */
  last(filter: string): Search | 'unknown' {
    const { core } = this;
    if (core.msgs === 0) return 'none';
    if (filter !== '' && isLiteral(filter)) {
      const entry = core.subjects.index.findText(filter);
      const result = entry < 0 ? 'none' : this.lastOf(entry, filter);
      return result === 'ok' && this.segment === undefined ? this.locate(this.sequence) : result;
    }
    const set = this.filterSets.ofOne(filter);
    if (set.all) return this.lastUpTo(core.lastSequence, set, 0);
    const last = this.lasts.find(set);
    if (last !== undefined) return last === 0 ? 'none' : this.locate(last);
    return 'unknown';
  }

  /** The last message of a subject; its sequence is remembered, and so is how far an unfinished search has come. */
  lastOf(entry: number, subject: string): Search {
    const { core } = this;
    const { index } = core.subjects;
    const known = index.lastSequence(entry);
    if (known > 0) return this.locate(known);
    const block = core.blocks[core.blockNumbered(index.lastBlock(entry) + 1) - 1];
    const { withoutLast } = core.subjects;
    const upTo = Math.min(withoutLast.get(entry) ?? core.lastSequence, block?.lastSequence ?? 0);
    const result = this.lastOfUpTo(entry, subject, upTo);
    if (isMiss(result)) withoutLast.set(entry, result.sequence);
    if (result === 'ok') core.subjects.learnLast(entry, this.sequence, this.summarize().size);
    return result;
  }

  /** Its last message up to a sequence, looked for in the stream. */
  lastOfUpTo(entry: number, subject: string, upTo: number): Search {
    const { core } = this;
    const first = core.blocks[core.blockNumbered(core.subjects.index.firstBlock(entry))];
    if (first === undefined) return 'none';
    return this.lastUpTo(upTo, this.filterSets.ofOne(subject), first.firstSequence - 1);
  }

  /** The last live match up to `sequence` and above `above`. */
  private lastUpTo(sequence: number, filter: FilterSet, above: number): Search {
    const { core } = this;
    let index = Math.min(core.blockFrom(sequence), core.blocks.length - 1);
    for (; index >= 0; index--) {
      const block = core.blocks[index] as Block;
      if (block.lastSequence <= above) break;
      const result = this.lastIn(block, sequence, filter, above);
      if (result !== 'none') return result;
    }
    return 'none';
  }

  private lastIn(block: Block, upTo: number, filter: FilterSet, above: number): Search {
    let sequence = block.previousLive(upTo);
    while (sequence > above) {
      const segment = block.resident(sequence);
      if (segment === undefined) {
        const result = this.askIndex(block, sequence, filter, -1);
        return result === 'ok' && this.sequence <= above ? 'none' : result;
      }
      let index = segment.lastMatch(this.indexUpTo(segment, sequence), filter);
      while (index >= 0) {
        const found = segment.sequenceOf(index);
        if (found <= above) return 'none';
        if (block.holds(found)) {
          this.core.cache.touch(segment);
          return this.stopAt(segment, segment.offsets[index] as number, found);
        }
        index = segment.lastMatch(index - 1, filter);
      }
      const floor = block.floors[block.segmentOf(sequence)] as number;
      sequence = floor > 1 ? block.previousLive(floor - 1) : 0;
    }
    return 'none';
  }

  private indexUpTo(segment: Segment, sequence: number): number {
    const index = segment.indexFrom(sequence);
    if (index < segment.count && segment.sequenceOf(index) === sequence) return index;
    return index - 1;
  }

  // ---- for LastMatches ----

  get lastSequence(): number {
    return this.core.lastSequence;
  }

  has(sequence: number): boolean {
    return this.core.blockOf(sequence) !== undefined;
  }

  lastAbove(above: number, set: FilterSet): number | undefined {
    const result = this.lastUpTo(this.core.lastSequence, set, above);
    if (isMiss(result)) return undefined;
    return result === 'ok' ? this.sequence : 0;
  }
}
