/**
 * Hot: finds and reads applied messages in memory. Nothing here waits: what is not in memory is `cold`, and the fields that
 * begin with that word say what to load. Budget: no allocation for `read` and `readNext` of all subjects.
 *
 * A search goes from block to block, forwards or backwards. In a block it looks through the segments that are in the cache.
 * At the first one that is not, it asks the block's index. So a search may find a message whose record is not in memory.
 * Segments are loaded instead if the block has no index, or if the filter is known to match in most of them.
 */

import { isLiteral } from '../../subject/tokens.ts';
import { type FilterSet, FilterSets } from '../filter-set.ts';
import { LastMatches, type LastMatchesHost } from '../last-matches.ts';
import { storeSizes } from '../sizes.ts';
import type { StoredMsg } from '../stored-msg.ts';
import type { ReadResult } from '../stream-store.ts';
import { SubjectQuestions } from '../subject-questions.ts';
import type { Block } from './block.ts';
import type { Indexes } from './block-index/indexes.ts';
import type { IndexRows } from './block-index/rows.ts';
import { MatchLists } from './match-lists.ts';
import { fillMsg, sizeAt, subjectOf } from './record.ts';
import type { Segment } from './segment.ts';
import type { StoreCore } from './store-core.ts';

export class Reader implements LastMatchesHost {
  readonly filterSets = new FilterSets();
  readonly all = this.filterSets.ofOne('>');
  readonly questions: SubjectQuestions;
  readonly lasts: LastMatches;
  readonly lists: MatchLists;
  readonly indexes: Indexes;
  /** The block that caused the last `cold` result. */
  coldBlock: Block | undefined = undefined;
  coldSequence = 0;
  /** `record`: only that message. `turn`: nothing, the search was long and goes on in a later turn. */
  coldNeed: 'segment' | 'record' | 'index' | 'turn' = 'segment';
  /** The filter for which the index or the record is needed. */
  coldFilter = this.all;
  /** Set instead if the last `cold` result needs a search of the subjects for the last match of this filter. */
  coldSet: FilterSet | undefined = undefined;
  /** The result of the last `locate` or search. Without a segment, `at` is its row in `rows`. */
  segment: Segment | undefined = undefined;
  at = 0;
  sequence = 0;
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
    this.lists = new MatchLists(core);
  }

  // ---- by sequence ----

  read(sequence: number, into: StoredMsg): ReadResult {
    const result = this.locate(sequence);
    if (result === 'ok') this.fill(into);
    return result;
  }

  /** Finds a live message: `segment`, `at`. */
  locate(sequence: number): ReadResult {
    const block = this.core.blockOf(sequence);
    return block === undefined ? 'none' : this.locateIn(block, sequence);
  }

  /** The same, when the block is known. */
  locateIn(block: Block, sequence: number): ReadResult {
    const segment = this.core.resident(block, sequence);
    if (segment === undefined) return this.locateSingle(block, sequence);
    const at = segment.find(sequence);
    if (at < 0) return 'damaged';
    this.core.cache.touch(segment);
    this.found(segment, at, sequence);
    return 'ok';
  }

  private locateSingle(block: Block, sequence: number): ReadResult {
    const single = block.singles?.get(sequence);
    if (single === undefined) return this.cold(block, sequence, 'record');
    this.found(single, 0, sequence);
    return 'ok';
  }

  /** Finds only the subject and size of a live message, for callers that scan the stream. */
  describe(block: Block, sequence: number): ReadResult {
    const result = this.locateIn(block, sequence);
    if (result !== 'cold') return result;
    const rows = this.indexes.rowsOf(block);
    if (rows !== undefined) return this.foundRow(rows, rows.rowFrom(sequence));
    return this.cold(block, sequence, block.hasIndex ? 'index' : 'segment');
  }

  private found(segment: Segment, at: number, sequence: number): void {
    this.segment = segment;
    this.at = at;
    this.sequence = sequence;
    this.rows = undefined;
  }

  private foundRow(rows: IndexRows, row: number): 'ok' {
    this.segment = undefined;
    this.at = row;
    this.sequence = rows.sequenceOf(row);
    this.rows = rows;
    return 'ok';
  }

  private cold(
    block: Block,
    sequence: number,
    need: Reader['coldNeed'],
    filter = this.all,
  ): 'cold' {
    this.coldNeed = need;
    this.coldFilter = filter;
    this.coldBlock = block;
    this.coldSequence = sequence;
    this.coldSet = undefined;
    return 'cold';
  }

  fill(into: StoredMsg): void {
    fillMsg(this.segment as Segment, this.at, into);
  }

  subject(): string {
    const { segment, at } = this;
    return segment === undefined ? this.rows!.subjectOf(at) : subjectOf(segment, at);
  }

  size(): number {
    const { segment, at } = this;
    return segment === undefined ? this.rows!.sizes[at]! : sizeAt(segment.view, at);
  }

  // ---- forward ----

  readNext(from: number, filters: readonly string[], into: StoredMsg): ReadResult {
    const set = this.filterSets.of(filters);
    const result = this.nextRecord(set.searchedTo(from), set);
    if (result !== 'cold') set.forgetSearch(from);
    if (result === 'ok') this.fill(into);
    return result;
  }

  /** Like `next`, but the result is `ok` only when the record is in memory. */
  nextRecord(from: number, filter: FilterSet): ReadResult {
    for (let at = from; ; at = this.sequence + 1) {
      const result = this.next(at, filter, true);
      if (result !== 'ok' || this.segment !== undefined) return result;
      const located = this.locate(this.sequence);
      this.coldFilter = filter;
      if (located === 'ok' || located === 'cold') return located;
    }
  }

  /** Finds the first live message from `from` on that matches. Damaged ones are passed over. `mayPause`: see `coldNeed`. */
  next(from: number, filter: FilterSet, mayPause = false): ReadResult {
    this.passesLeft = mayPause && !filter.all ? storeSizes.passesPerPiece : neverPauses;
    if (filter.literal !== undefined) return this.nextOfSubject(from, filter);
    if (filter.all) return this.search(from, filter, everyBlock);
    return this.nextListed(from, filter) ?? this.search(from, filter, everyBlock);
  }

  /** Returns undefined if no list of matches has a next one. The filter records up to which sequence that is certain. */
  private nextListed(from: number, filter: FilterSet): ReadResult | undefined {
    const { lists } = this;
    let at = filter.skip(from);
    for (let next = lists.skip(filter, at); next !== undefined; next = lists.skip(filter, at)) {
      if (next > at) {
        at = next;
        continue;
      }
      const result = this.locateMatch(at, filter);
      if (result === 'ok' || result === 'cold') return this.keep(from, filter, at, result);
      at++;
    }
    this.keep(from, filter, at, 'none');
    return undefined;
  }

  private nextOfSubject(from: number, filter: FilterSet): ReadResult {
    const { subjects } = this.core;
    const { index } = subjects;
    const { literalBytes } = filter;
    const entry = index.find(literalBytes, 0, literalBytes.length);
    if (entry < 0) return 'none';
    if (!subjects.isKnown(entry)) {
      const blocks = { first: index.firstBlock(entry), last: index.lastBlock(entry) };
      return this.search(from, filter, blocks);
    }
    for (let at = subjects.nextOf(entry, from); at > 0; at = subjects.nextOf(entry, at + 1)) {
      const result = this.locate(at);
      if (result === 'ok' || result === 'cold') return result;
    }
    return 'none';
  }

  /** `blocks`: numbers of the first and last that can hold a match. */
  private search(
    from: number,
    filter: FilterSet,
    { first, last }: { readonly first: number; readonly last: number },
  ): ReadResult {
    const { core } = this;
    let at = Math.max(filter.skip(from), 1);
    let index = Math.max(core.blockFrom(at), core.blockNumbered(first));
    let asked = !filter.wild;
    for (; index < core.blocks.length; index++) {
      const block = core.blocks[index] as Block;
      if (block.number > last) break;
      if (block.msgs === 0) continue;
      if (!filter.all && block.closed && this.indexes.candidates.excludes(filter, block)) continue;
      const result = this.nextIn(block, Math.max(at, block.firstSequence), filter);
      if (result === 'ok') return this.keep(from, filter, this.sequence, 'ok');
      const known = asked ? undefined : this.nextOfFew(at, filter);
      if (known !== undefined) return known;
      asked = true;
      if (result === 'cold') return this.keep(from, filter, this.coldSequence, 'cold');
      at = block.lastSequence + 1;
    }
    return this.keep(from, filter, core.lastSequence + 1, 'none');
  }

  /**
   * If few subjects match, the table of subjects may know the next message. That saves searching or reading more of the
   * stream.
   */
  private nextOfFew(from: number, set: FilterSet): ReadResult | undefined {
    const { subjects } = this.core;
    const { version } = subjects.index.tree;
    if (version < set.manyUntil && subjects.size > storeSizes.fewSubjects) return undefined;
    const entries = subjects.index.few(set.filters, storeSizes.fewSubjects);
    if (entries === undefined) set.manyUntil = version + storeSizes.fewSubjects;
    if (entries === undefined || !entries.every((entry) => subjects.isKnown(entry))) {
      return undefined;
    }
    const next = entries.map((entry) => subjects.nextOf(entry, from)).filter((one) => one > 0);
    if (next.length === 0) return 'none';
    const result = this.locateMatch(
      next.reduce((a, b) => Math.min(a, b)),
      set,
    );
    return result === 'ok' || result === 'cold' ? result : undefined;
  }

  private keep(from: number, filter: FilterSet, to: number, result: ReadResult): ReadResult {
    if (!filter.all && to > from) filter.noteEmpty(from, to);
    return result;
  }

  private nextIn(block: Block, from: number, filter: FilterSet): ReadResult {
    const { core } = this;
    let sequence = block.nextLive(from);
    while (sequence > 0) {
      const segment = core.resident(block, sequence);
      if (this.passesLeft <= 0) return this.cold(block, sequence, 'turn');
      if (segment === undefined) return this.askIndex(block, sequence, filter, 1);
      const first = segment.indexFrom(sequence);
      let index = segment.nextMatch(first, filter);
      while (index < segment.count) {
        const found = segment.sequenceOf(index);
        if (found > block.lastSequence) return 'none';
        if (block.holds(found)) {
          core.cache.touch(segment);
          this.found(segment, segment.offsets[index] as number, found);
          return 'ok';
        }
        index = segment.nextMatch(index + 1, filter);
      }
      this.pass(segment.count - first);
      sequence = this.afterSegment(block, sequence);
    }
    return 'none';
  }

  /** The nearest match in the block from a live message on, in the direction of `step`. */
  private askIndex(block: Block, from: number, filter: FilterSet, step: 1 | -1): ReadResult {
    if (filter.all) return this.cold(block, from, 'segment');
    const single = block.singles?.get(from);
    if (single?.nextMatch(0, filter) === 0) return this.locateSingle(block, from);
    const { indexes } = this;
    const rows = indexes.matches(block, filter);
    if (rows === undefined) {
      return this.cold(
        block,
        from,
        indexes.isWorthLoading(block, filter) ? 'index' : 'segment',
        filter,
      );
    }
    this.pass(1);
    let row = step > 0 ? rows.rowFrom(from) : rows.rowFrom(from + 1) - 1;
    for (; row >= 0 && row < rows.count; row += step) {
      if (block.holds(rows.sequenceOf(row))) return this.foundRow(rows, row);
    }
    return 'none';
  }

  /** Like `locate`, for a message that is known to match. It may be found without its record. */
  private locateMatch(sequence: number, filter: FilterSet): ReadResult {
    const result = this.locate(sequence);
    if (result !== 'cold' || filter.all) return result;
    this.coldFilter = filter;
    const rows = this.indexes.matches(this.coldBlock!, filter);
    const row = rows?.rowFrom(sequence) ?? 0;
    return rows?.sequenceOf(row) === sequence ? this.foundRow(rows, row) : result;
  }

  private pass(messages: number): void {
    if (this.passesLeft !== neverPauses) this.passesLeft -= messages;
  }

  /** The first live sequence behind the segment of `sequence`; 0 when there is none. */
  private afterSegment(block: Block, sequence: number): number {
    const index = block.segmentOf(sequence);
    const floor = block.floors[index + 1];
    if (floor !== undefined) return block.nextLive(floor);
    return block.tableComplete ? 0 : block.nextLive(block.tableLast + 1);
  }

  // ---- backward ----

  readLast(filter: string, into: StoredMsg): ReadResult {
    const result = this.last(filter);
    if (result === 'ok') this.fill(into);
    return result;
  }

  /** Finds the last live message that matches. */
  last(filter: string): ReadResult {
    const { core } = this;
    if (core.msgs === 0) return 'none';
    if (filter !== '' && isLiteral(filter)) {
      const entry = core.subjects.find(filter);
      const result = entry < 0 ? 'none' : this.lastOf(entry, filter);
      return result === 'ok' && this.segment === undefined ? this.locate(this.sequence) : result;
    }
    const set = this.filterSets.ofOne(filter);
    if (set.all) return this.lastUpTo(core.lastSequence, set, 0);
    const last = this.lasts.find(set);
    if (last !== undefined) return last === 0 ? 'none' : this.locate(last);
    this.coldSet = set;
    return 'cold';
  }

  /** The last message of a subject; its sequence is remembered, and so is how far an unfinished search has come. */
  lastOf(entry: number, subject: string): ReadResult {
    const { core } = this;
    const { index } = core.subjects;
    const known = index.lastSequence(entry);
    if (known > 0) return this.locate(known);
    const block = core.blocks[core.blockNumbered(index.lastBlock(entry) + 1) - 1];
    const { withoutLast } = core.subjects;
    const upTo = Math.min(withoutLast.get(entry) ?? core.lastSequence, block?.lastSequence ?? 0);
    const result = this.lastOfUpTo(entry, subject, upTo);
    if (result === 'cold') withoutLast.set(entry, this.coldSequence);
    if (result === 'ok') core.subjects.learnLast(entry, this.sequence, this.size());
    return result;
  }

  /** Its last message up to a sequence, looked for in the stream. */
  lastOfUpTo(entry: number, subject: string, upTo: number): ReadResult {
    const { core } = this;
    const first = core.blocks[core.blockNumbered(core.subjects.index.firstBlock(entry))];
    if (first === undefined) return 'none';
    return this.lastUpTo(upTo, this.filterSets.ofOne(subject), first.firstSequence - 1);
  }

  /** The last live match up to `sequence` and above `above`. */
  private lastUpTo(sequence: number, filter: FilterSet, above: number): ReadResult {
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

  private lastIn(block: Block, upTo: number, filter: FilterSet, above: number): ReadResult {
    let sequence = block.previousLive(upTo);
    while (sequence > above) {
      const segment = this.core.resident(block, sequence);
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
          this.found(segment, segment.offsets[index] as number, found);
          return 'ok';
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
    if (result === 'cold') return undefined;
    return result === 'ok' ? this.sequence : 0;
  }
}

/** A small integer instead of infinity, so that the field needs no boxed number. */
const neverPauses = 0x3fff_ffff;
const everyBlock = { first: 0, last: Number.POSITIVE_INFINITY };
