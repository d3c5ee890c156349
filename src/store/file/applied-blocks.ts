/** Hot: the applied messages of a file store, as limits and purges search them (store/changes/store-backend.ts). */
import type { Steps } from '../changes/change-line.ts';
import type { Scan } from '../changes/scan.ts';
import type { AppliedMessages, FoundMsg, SearchResult } from '../changes/store-backend.ts';
import type { FilterSet } from '../filter-set.ts';
import type { SubjectIndex } from '../format/subject-index.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import { isMiss, type Miss, type Search } from './miss.ts';
import type { Queries } from './queries.ts';
import type { Reader } from './reader.ts';
import type { Searches } from './searches.ts';
import type { StoreCore } from './store-core.ts';

export interface AppliedBlocksParts {
  readonly core: StoreCore;
  readonly reader: Reader;
  readonly searches: Searches;
  readonly queries: Pick<Queries, 'countThrough'>;
  /** A message is counted, but its record is damaged. */
  dropLost(block: Block, sequence: number): void;
}

export class AppliedBlocks implements AppliedMessages {
  readonly found: FoundMsg;
  readonly counts: AppliedMessages['counts'];
  readonly index: SubjectIndex;
  /** What the last `cold` result needs. Undefined if that search has corrected a count, and only has to be repeated. */
  private miss: Miss | undefined = undefined;
  /** The block that the last `load` read, for the error message. */
  loading: Block | undefined = undefined;
  private readonly core: StoreCore;
  private readonly reader: Reader;
  private readonly parts: AppliedBlocksParts;

  constructor(parts: AppliedBlocksParts) {
    this.parts = parts;
    this.core = this.counts = parts.core;
    this.found = parts.reader.found;
    this.reader = parts.reader;
    this.index = parts.core.subjects.index;
  }

  has(sequence: number): boolean {
    return this.core.blockOf(sequence) !== undefined;
  }

  next(from: number, set: FilterSet): SearchResult {
    const { core, reader } = this;
    if (!set.all) return this.take(reader.next(from, set));
    const block = core.blockWithLive(from);
    if (block === undefined) return 'none';
    const sequence = block.nextLive(from);
    const result = reader.describe(block, sequence);
    if (result !== 'damaged') return this.take(result);
    this.parts.dropLost(block, sequence);
    return this.cold(sequence);
  }

  nextOfSubject(from: number, subject: string, entry: number): SearchResult {
    const { reader, index } = this;
    const { subjects } = this.core;
    let { firstSequence: sequence, firstSize: size } = index.read(entry);
    if (sequence < from && subjects.isKnown(entry)) {
      sequence = subjects.nextOf(entry, from);
      if (sequence === 0) return 'none';
      size = subjects.sizeOf(entry, sequence);
    }
    if (sequence >= from && !this.has(sequence)) {
      // The message was lost through damage, and its subject was unknown then.
      subjects.removeLost(entry, sequence);
      return this.cold(sequence);
    }
    if (sequence >= from && size > 0) return this.found.set(sequence, subject, size, 0, 0);
    const floor = sequence || Math.max(subjects.floorOf(entry), this.core.firstSequence);
    const result = this.take(reader.next(Math.max(from, floor), reader.filterSets.ofOne(subject)));
    if (sequence === 0 && from <= floor && result !== 'none')
      subjects.setFloor(entry, this.found.sequence);
    return result;
  }

  /** Sets `found` to the reader's result. */
  take(result: Search): SearchResult {
    if (result !== 'ok') return isMiss(result) ? this.cold(result.sequence, result) : 'none';
    this.reader.summarize();
    return result;
  }

  private cold(sequence: number, miss?: Miss): 'cold' {
    this.found.sequence = sequence;
    this.miss = miss;
    return 'cold';
  }

  /** Otherwise each new message of such a subject would have to search for the one that it pushes out. */
  *listSubjects(scan: Scan): Steps {
    const { subjects } = this.core;
    if (!subjects.isHistory) return;
    const begun = new Map<number, number[]>();
    let held = 0;
    yield* scan(0, { end: Number.POSITIVE_INFINITY }, ({ sequence, subject, size }) => {
      const entry = subjects.find(subject);
      if (entry < 0 || subjects.isKnown(entry) || held >= storeSizes.listedPerStream) return;
      const total = this.index.total(entry);
      if (subjects.isTooMuch(total)) return;
      const messages = begun.get(entry) ?? [];
      begun.set(entry, messages);
      held++;
      if (messages.push(sequence, size) !== 2 * total) return;
      begun.delete(entry);
      held -= total;
      // Damage, or a purge of everything, may have taken some of them meanwhile.
      if (messages.every((one, i) => i % 2 === 1 || this.has(one)))
        subjects.relist(entry, messages);
    });
  }

  isListed(entry: number): boolean {
    return this.core.subjects.isKnown(entry);
  }

  lastOfSubject(upTo: number, subject: string, entry: number): number | undefined {
    const { reader } = this;
    const { subjects } = this.core;
    if (subjects.isKnown(entry)) return subjects.lastOf(entry, upTo);
    if (this.index.lastSequence(entry) === 0 && isMiss(reader.lastOf(entry, subject)))
      return undefined;
    const last = this.index.lastSequence(entry);
    if (last <= upTo) return last;
    const result = reader.lastOfUpTo(entry, subject, upTo);
    if (isMiss(result)) return undefined;
    return result === 'ok' ? reader.sequence : 0;
  }

  lastMatch(set: FilterSet): number | undefined {
    return this.reader.lasts.find(set);
  }

  count(set: FilterSet, through: number): Promise<number> {
    return this.core.insistOn(() => this.parts.queries.countThrough(set, through));
  }

  load(): Promise<void> {
    const { miss } = this;
    if (miss === undefined) return Promise.resolve();
    this.loading = miss.block;
    return this.core.insistOn(() => this.parts.searches.load(miss));
  }
}
