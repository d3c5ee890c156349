/**
 * Hot: what a stream knows of each of its subjects: how many messages, the blocks of the first and the last, and
 * their sequences. Budget: `find` hashes the bytes and compares them once, no allocation; a subject costs
 * its bytes and about 70 more, in typed arrays only.
 *
 * - An entry is a row of words (paged-words.ts), its bytes a slot (byte-slots.ts). Its number stays the same until
 *   `remove`; afterwards it may be another subject's.
 * - Found by a hash table (row-table.ts), seeded so that nobody can choose subjects that collide.
 * - Filters with wildcards go through a crit-bit tree (crit-bit-tree.ts): subjects that differ from the
 *   filter's literal tokens are passed over in bulk. A cursor stays valid whatever is added or removed meanwhile.
 * - Where that would be many of them, going row by row (`visit`) is several times as fast, and can be done in pieces as well.
 *
 * Subjects are bytes, at most 65,535, without zeros.
 */
import { ByteSlots } from './byte-slots.ts';
import { CritBitTree, type KeySource } from './crit-bit-tree.ts';
import { PagedWords } from './paged-words.ts';
import { mixHash, RowTable } from './row-table.ts';
import { SubjectCursor } from './subject-cursor.ts';
import type { SubjectFilter, SubjectTest } from './subject-filter.ts';

/** Words of an entry. `position` is 0 in a free row: positions count from one there. */
const words = {
  next: 0,
  position: 1,
  hash: 2,
  total: 3,
  firstBlock: 5,
  lastBlock: 6,
  firstSequence: 7,
  lastSequence: 9,
} as const;
const wordsPerEntry = 11;

/** Work that goes through the subjects in pieces, and has to know what changes between them. */
export interface SubjectWatcher {
  /** The owner's data for an existing subject is about to change, or the subject is about to be removed. */
  onChanging(entry: number): void;
  /** A subject has changed or was added. */
  onChanged(entry: number): void;
  /** All subjects are gone. */
  onCleared(): void;
}

export class SubjectIndex implements KeySource {
  /** For cursors. */
  readonly tree: CritBitTree;
  private readonly seed: number;
  private readonly entries: PagedWords;
  private readonly bytes = new ByteSlots();
  private readonly table = new RowTable((entry) => this.entries.get(entry, words.hash));
  private count = 0;
  /** While there are watchers, the owner calls `changing` and `changed`. */
  private readonly watchers = new Set<SubjectWatcher>();
  isWatched = false;
  private scratch = Buffer.alloc(256);

  /** `seed`: random, below 2^32. `ownWords`: what the owner keeps with each subject, 32 bits each. */
  constructor(seed: number, ownWords = 0) {
    this.seed = seed | 0;
    this.entries = new PagedWords(wordsPerEntry + ownWords);
    this.tree = new CritBitTree(this);
  }

  /** The number of subjects. */
  get size(): number {
    return this.count;
  }

  /** Memory, in bytes. */
  get memoryBytes(): number {
    return this.table.bytes + this.entries.bytes + this.bytes.bytes + this.tree.bytes;
  }

  // ---- finding ----

  /** The entry of a subject; -1: there is none. */
  find(buffer: Buffer, start: number, end: number): number {
    return this.findHashed(buffer, start, end, this.hash(buffer, start, end));
  }

  private findHashed(buffer: Buffer, start: number, end: number, hash: number): number {
    const table = this.table.tableOf(hash);
    const mask = table.length - 1;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const entry = table[slot]! - 1;
      if (entry < 0) return -1;
      if (this.entries.get(entry, words.hash) !== hash) continue;
      if (this.bytes.equals(this.positionOf(entry), buffer, start, end)) return entry;
    }
  }

  /** `subject` is latin1. */
  findText(subject: string): number {
    return this.find(this.toScratch(subject), 0, subject.length);
  }

  /** The entry of a subject; a new one, of zeros, when there was none. */
  ensure(buffer: Buffer, start: number, end: number): number {
    const hash = this.hash(buffer, start, end);
    const found = this.findHashed(buffer, start, end, hash);
    return found >= 0 ? found : this.add(this.entries.allocate(), buffer, start, end, hash);
  }

  /** Announces how many subjects are about to be added to an empty index. */
  expect(subjects: number): void {
    if (this.count === 0) this.table.expect(subjects);
  }

  ensureText(subject: string): number {
    return this.ensure(this.toScratch(subject), 0, subject.length);
  }

  private toScratch(subject: string): Buffer {
    if (subject.length > this.scratch.length) this.scratch = Buffer.alloc(subject.length * 2);
    const { scratch } = this;
    // Short subjects are copied in a loop, because a call into the runtime costs more.
    if (subject.length > 48) scratch.latin1Write(subject, 0, subject.length);
    else for (let i = 0; i < subject.length; i++) scratch[i] = subject.charCodeAt(i);
    return scratch;
  }

  private add(entry: number, buffer: Buffer, start: number, end: number, hash: number): number {
    this.entries.set(entry, words.position, this.bytes.store(buffer, start, end) + 1);
    this.entries.set(entry, words.hash, hash);
    this.count++;
    this.table.add(entry, hash);
    this.tree.insert(entry);
    return entry;
  }

  /** Forgets a subject. */
  remove(entry: number): void {
    this.tree.remove(entry);
    this.table.remove(entry, this.entries.get(entry, words.hash));
    this.bytes.release(this.positionOf(entry));
    this.entries.free(entry);
    this.count--;
    if (this.count === 0) this.clear();
  }

  /**
   * Forgets all subjects but those in `kept`, whose fields become 0. They keep their entries, so a walk that is under way still
   * sees each of them once.
   */
  clear(kept: readonly string[] = []): void {
    const entries = kept.map((subject) => this.ensureText(subject));
    this.tree.clear();
    this.entries.keepOnly(entries);
    this.bytes.clear();
    this.table.clear();
    this.count = 0;
    for (const watcher of this.watchers) watcher.onCleared();
    for (const [i, subject] of kept.entries()) {
      const bytes = this.toScratch(subject);
      this.add(entries[i]!, bytes, 0, subject.length, this.hash(bytes, 0, subject.length));
    }
  }

  // ---- fields ----

  /** The number of messages with this subject. */
  total(entry: number): number {
    return this.entries.getWide(entry, words.total);
  }

  setTotal(entry: number, total: number): void {
    this.entries.setWide(entry, words.total, total);
  }

  firstBlock(entry: number): number {
    return this.entries.get(entry, words.firstBlock);
  }

  setFirstBlock(entry: number, block: number): void {
    this.entries.set(entry, words.firstBlock, block);
  }

  lastBlock(entry: number): number {
    return this.entries.get(entry, words.lastBlock);
  }

  setLastBlock(entry: number, block: number): void {
    this.entries.set(entry, words.lastBlock, block);
  }

  /** 0: not known. */
  firstSequence(entry: number): number {
    return this.entries.getWide(entry, words.firstSequence);
  }

  setFirstSequence(entry: number, sequence: number): void {
    this.entries.setWide(entry, words.firstSequence, sequence);
  }

  /** 0: not known. */
  lastSequence(entry: number): number {
    return this.entries.getWide(entry, words.lastSequence);
  }

  setLastSequence(entry: number, sequence: number): void {
    this.entries.setWide(entry, words.lastSequence, sequence);
  }

  /** A word of the owner; 0 in a new entry. */
  own(entry: number, word: number): number {
    return this.entries.get(entry, wordsPerEntry + word);
  }

  setOwn(entry: number, word: number, value: number): void {
    this.entries.set(entry, wordsPerEntry + word, value);
  }

  // ---- bytes ----

  /** The subject, decoded as latin1. */
  subject(entry: number): string {
    const start = this.keyStart(entry);
    return this.keyBuffer(entry).latin1Slice(start, start + this.keyLength(entry));
  }

  /** The memory that holds the subject, from `keyStart` on; valid until the next change. */
  keyBuffer(entry: number): Buffer {
    return this.bytes.chunk(this.positionOf(entry));
  }

  keyStart(entry: number): number {
    return this.bytes.offset(this.positionOf(entry));
  }

  keyLength(entry: number): number {
    return this.bytes.length(this.positionOf(entry));
  }

  private positionOf(entry: number): number {
    return this.entries.get(entry, words.position) - 1;
  }

  // ---- watchers ----

  watch(watcher: SubjectWatcher): void {
    this.watchers.add(watcher);
    this.isWatched = true;
  }

  unwatch(watcher: SubjectWatcher): void {
    this.watchers.delete(watcher);
    this.isWatched = this.watchers.size > 0;
  }

  /** Notifies the watchers that the owner's data for the subject is about to change. */
  changing(entry: number): void {
    for (const watcher of this.watchers) watcher.onChanging(entry);
  }

  /** It has changed; not to be called for a subject that was removed. */
  changed(entry: number): void {
    for (const watcher of this.watchers) watcher.onChanged(entry);
  }

  // ---- iterating ----

  /** Entries are below this. */
  get rows(): number {
    return this.entries.rows;
  }

  /**
   * Visits the matches among `max` rows from `from` on, and returns where to continue. A caller that continues until `rows` sees each
   * subject that exists throughout exactly once, in no particular order.
   */
  visit(from: number, max: number, test: SubjectTest, visit: (entry: number) => void): number {
    const end = Math.min(this.entries.rows, from + max);
    for (let entry = from; entry < end; entry++) {
      if (this.entries.get(entry, words.position) !== 0 && this.isMatch(entry, test)) visit(entry);
    }
    return end;
  }

  /** The same for all subjects. */
  visitAll(from: number, max: number, visit: (entry: number) => void): number {
    const end = Math.min(this.entries.rows, from + max);
    for (let entry = from; entry < end; entry++) {
      if (this.entries.get(entry, words.position) !== 0) visit(entry);
    }
    return end;
  }

  /** All entries in no order; `visit` may remove and add, and returns false to stop. */
  forEach(visit: (entry: number) => boolean | undefined): void {
    for (let entry = 0; entry < this.entries.rows; entry++) {
      if (this.entries.get(entry, words.position) === 0) continue;
      if (visit(entry) === false) return;
    }
  }

  /**
   * The entries whose subject matches a filter, each once. Undefined if more than `max` subjects would have to be examined; the caller must
   * then work in pieces.
   */
  few(filters: readonly SubjectFilter[], max: number): number[] | undefined {
    const found = new Set<number>();
    let left = max;
    for (const filter of filters) {
      if (filter.isLiteral) {
        const entry = this.find(filter.bytes, 0, filter.bytes.length);
        if (entry >= 0) found.add(entry);
        continue;
      }
      if (this.count > left && this.isPrefixOfAll(filter)) return undefined;
      const cursor = this.cursor(filter);
      for (let entry = cursor.next(); entry >= 0; entry = cursor.next()) {
        if (left-- === 0) return undefined;
        if (cursor.isMatch) found.add(entry);
      }
    }
    return [...found];
  }

  /** One of the filters matches every subject there is. */
  allMatch(filters: readonly SubjectFilter[]): boolean {
    return filters.some((filter) => filter.isPrefix && this.isPrefixOfAll(filter));
  }

  /** Whether a cursor for this filter may be able to skip some subjects. */
  isNarrowedBy(filter: SubjectFilter): boolean {
    return filter.isLiteral || filter.hasLaterLiteral || !this.isPrefixOfAll(filter);
  }

  /** All subjects begin like the filter. */
  private isPrefixOfAll({ bytes, prefixLength }: SubjectFilter): boolean {
    return this.tree.below(bytes, prefixLength) === this.tree.root;
  }

  isMatch(entry: number, test: SubjectTest): boolean {
    const start = this.keyStart(entry);
    return test.matches(this.keyBuffer(entry), start, start + this.keyLength(entry));
  }

  /** Iterates lazily, in byte order, over the entries whose subject matches. It may also return some that do not. */
  cursor(filter: SubjectFilter): SubjectCursor {
    return new SubjectCursor(this, this.tree, filter);
  }

  private hash(buffer: Buffer, start: number, end: number): number {
    let hash = this.seed;
    for (let i = start; i < end; i++) hash = Math.imul(hash ^ buffer[i]!, 0x01000193);
    return mixHash(hash);
  }
}
