/**
 * The filters of one reader, compiled once. They also remember a range in which nothing matches: a reader with a rare
 * subject must not search it again after each piece that was loaded from disk.
 */

import { FilterIndex } from './format/filter-index.ts';
import { SubjectFilter, type SubjectTest } from './format/subject-filter.ts';
import { storeSizes } from './sizes.ts';

/** Readers that never ask again leave their entry in `searched`, so it is emptied at this size. */
const searchesMax = 4096;

let scratch = Buffer.alloc(256);

export class FilterSet {
  /** Everything matches. */
  readonly all: boolean;
  /** The single literal; undefined when there are more filters, or wildcards. */
  readonly literal: string | undefined;
  /** The single literal as bytes. */
  readonly literalBytes: Buffer;
  /** Undefined when there is a single literal. */
  private readonly literals: ReadonlySet<string> | undefined;
  /** Some filter has a wildcard. */
  readonly wild: boolean;
  readonly key: string;
  readonly filters: readonly SubjectFilter[];
  /** Undefined when there are more filters. */
  readonly single: SubjectFilter | undefined;
  /** No message from `emptyFrom` on and below `emptyTo` matches. */
  emptyFrom = 0;
  emptyTo = 0;
  /** Where searches that took several turns began, and where they ended. Each waits for its reader to ask again. */
  private searched: Map<number, number> | undefined = undefined;
  /** The last match when `lastThrough` was the stream's last sequence; 0: there was none. See last-matches.ts. */
  last = 0;
  lastThrough = 0;
  /** Those that are compared with the bytes of subjects. */
  private readonly compared: readonly SubjectTest[];
  private readonly lookup: boolean;

  constructor(filters: readonly string[], key: string) {
    this.key = key;
    const given = filters.length === 0 ? ['>'] : filters;
    const compiled = given.map((one) => new SubjectFilter(one));
    this.filters = compiled;
    this.single = compiled.length === 1 ? compiled[0] : undefined;
    this.all = compiled.some((one) => one.isEverything);
    this.wild = compiled.some((one) => !one.isLiteral);
    const literals = new Set(filters.filter((_one, i) => compiled[i]?.isLiteral === true));
    this.literal = !this.wild && literals.size === 1 ? filters[0] : undefined;
    this.literals = this.literal === undefined ? literals : undefined;
    this.literalBytes = this.literal === undefined ? Buffer.alloc(0) : compiled[0]!.bytes;
    this.lookup = literals.size > storeSizes.comparedFilters;
    const compared = this.lookup ? compiled.filter((one) => !one.isLiteral) : compiled;
    this.compared =
      compared.length > storeSizes.comparedFilters ? [new FilterIndex(compared)] : compared;
  }

  matches(buffer: Buffer, start: number, end: number): boolean {
    if (this.all) return true;
    for (const filter of this.compared) if (filter.matches(buffer, start, end)) return true;
    return this.lookup && this.hasLiteral(buffer.latin1Slice(start, end));
  }

  matchesText(subject: string): boolean {
    if (this.all || !this.wild) return this.all || this.hasLiteral(subject);
    if (subject.length > scratch.length) scratch = Buffer.alloc(subject.length);
    return this.matches(scratch, 0, scratch.latin1Write(subject));
  }

  private hasLiteral(subject: string): boolean {
    return this.literals?.has(subject) ?? subject === this.literal;
  }

  /** Records the last match, and returns it. */
  noteLast(last: number, through: number): number {
    this.last = last;
    this.lastThrough = through;
    return last;
  }

  /** Where to begin looking for `from`. */
  skip(from: number): number {
    return from >= this.emptyFrom && from < this.emptyTo ? this.emptyTo : from;
  }

  /** A search from `from` has come to `to` in pieces, and its reader will ask again. */
  noteSearched(from: number, to: number): void {
    this.noteEmpty(from, to);
    if (this.searched === undefined || this.searched.size >= searchesMax) this.searched = new Map();
    this.searched.set(from, to);
  }

  /** Where a search from `from` continues. Unlike `skip`, this is not lost when another reader searches elsewhere. */
  searchedTo(from: number): number {
    return this.searched?.get(from) ?? from;
  }

  /** The reader has its result. */
  forgetSearch(from: number): void {
    if (this.searched?.delete(from) === true && this.searched.size === 0) this.searched = undefined;
  }

  /** Nothing from `from` on and below `to` matches. */
  noteEmpty(from: number, to: number): void {
    if (from > this.emptyTo || to < this.emptyFrom || this.emptyTo === 0) {
      this.emptyFrom = from;
      this.emptyTo = to;
      return;
    }
    this.emptyFrom = Math.min(this.emptyFrom, from);
    this.emptyTo = Math.max(this.emptyTo, to);
  }
}

/** Caches filter sets by the identity of their array, or else by their texts. The oldest are evicted. */
export class FilterSets {
  private readonly byArray = new WeakMap<readonly string[], FilterSet>();
  private readonly byKey = new Map<string, FilterSet>();
  /** Sets with the result of a search, which other readers must not push out before its own has asked again. */
  private readonly searched = new Map<string, FilterSet>();

  of(filters: readonly string[]): FilterSet {
    const known = this.byArray.get(filters);
    if (known !== undefined) return known;
    const set = this.ofKey(filters, filters.join(' '));
    this.byArray.set(filters, set);
    return set;
  }

  /** Returns the set for a single filter. */
  ofOne(filter: string): FilterSet {
    return this.byKey.get(filter) ?? this.ofKey([filter], filter);
  }

  private ofKey(filters: readonly string[], key: string): FilterSet {
    const known = this.byKey.get(key);
    if (known !== undefined) return known;
    const set = this.searched.get(key) ?? new FilterSet(filters, key);
    this.searched.delete(key);
    addNewest(this.byKey, set, storeSizes.filterSets);
    return set;
  }

  /** Makes this set the one for its filters, also if it was pushed out while a search used it. */
  keep(set: FilterSet): FilterSet {
    addNewest(this.byKey, set, storeSizes.filterSets);
    addNewest(this.searched, set, searchesMax);
    return set;
  }
}

function addNewest(sets: Map<string, FilterSet>, set: FilterSet, max: number): void {
  sets.delete(set.key);
  if (sets.size >= max) sets.delete(sets.keys().next().value!);
  sets.set(set.key, set);
}
