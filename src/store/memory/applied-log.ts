/** Hot: the applied messages of a memory store, as limits and purges search them (store/changes/store-backend.ts). */
import { type AppliedMessages, FoundMsg, type SearchResult } from '../changes/store-backend.ts';
import type { FilterSet } from '../filter-set.ts';
import type { SubjectIndex } from '../format/subject-index.ts';
import type { MemoryReads } from './memory-reads.ts';
import type { MemoryState } from './memory-state.ts';

export class AppliedLog implements AppliedMessages {
  readonly found = new FoundMsg();
  readonly index: SubjectIndex;
  readonly counts: AppliedMessages['counts'];
  private readonly state: MemoryState;
  private readonly reads: MemoryReads;

  constructor(state: MemoryState, reads: MemoryReads) {
    this.state = this.counts = state;
    this.reads = reads;
    this.index = state.index;
  }

  has(sequence: number): boolean {
    return this.state.find(sequence);
  }

  next(from: number, set: FilterSet): SearchResult {
    const sequence = this.reads.nextOf(from, set);
    if (sequence !== undefined) return this.take(sequence);
    this.found.sequence = this.reads.searched;
    return 'cold';
  }

  nextOfSubject(from: number, subject: string, entry: number): SearchResult {
    return this.take(this.reads.nextOfSubject(from, entry), subject);
  }

  /** Sets `found` to a message of the log, which may be staged. */
  take(sequence: number, subject?: string): SearchResult {
    const { log } = this.state;
    if (sequence <= 0 || !log.find(sequence)) return 'none';
    return this.found.set(sequence, subject ?? log.subject, log.size, 0, 0);
  }

  isListed(): boolean {
    return true;
  }

  lastOfSubject(upTo: number, _subject: string, entry: number): number {
    return this.reads.lastUpTo(entry, upTo);
  }

  lastMatch(set: FilterSet): number | undefined {
    return this.reads.lasts.find(set);
  }

  count(set: FilterSet, through: number): Promise<number> {
    return this.reads.countUpTo(set, through);
  }

  /** A long search lets others have their turn. */
  load(): Promise<void> {
    return this.reads.questions.turns.next();
  }
}
