/**
 * Hot: what a stream knows of each of its subjects: how many messages, the blocks of the first and the last, and
 * their sequences. Budget: `find` hashes the bytes and compares them once, no allocation; a subject costs
 * its bytes and about 70 more, in typed arrays only.
 *
 * - An entry is a row of words (paged-words.ts), its bytes a slot (byte-slots.ts). Its number stays the same until
 *   `remove`; afterwards it may be another subject's. Its fields are changed together, between `edit` and `save`.
 * - Found by a hash table (row-table.ts), seeded so that nobody can choose subjects that collide.
 * - Filters with wildcards go through a crit-bit tree (crit-bit-tree.ts): subjects that differ from the
 *   filter's literal tokens are passed over in bulk. A cursor stays valid whatever is added or removed meanwhile.
 * - Where that would be many of them, going row by row (`visit`) is several times as fast, and can be done in pieces as well.
 *
 * Subjects are bytes, at most 65,535, without zeros.
 */
import { ByteSlots, type Slot } from './byte-slots.ts';
import { CritBitTree, type KeySource } from './crit-bit-tree.ts';
import { PagedWords } from './paged-words.ts';
import { mixHash, RowTable } from './row-table.ts';
import { SubjectCursor } from './subject-cursor.ts';
import type { SubjectFilter, SubjectTest } from './subject-filter.ts';

/** Words of an entry. `position` is 0 in a free row: positions count from one there. Only a long row has the last three. */
const words = {
  hash: 0,
  position: 1,
  total: 2,
  firstSequence: 4,
  lastSequence: 6,
  firstBlock: 8,
  lastBlock: 9,
  firstSize: 10,
  lastSize: 11,
  between: 12,
} as const;
/** It is not latin1. */
const noSubject = '\u0100';
const hashFactor = 0x01000193;
const two32 = 0x1_0000_0000;
/** An index that becomes empty gives its memory back if it has had more subjects. */
const keptRowsMax = 16;

/** The fields of one entry. They are 0 in a new one, and a sequence of 0 is not known. */
export class SubjectRow {
  entry = 0;
  /** Where its words are. */
  page: Uint32Array = new Uint32Array(0);
  at = 0;
  /** The number of messages with this subject. */
  total = 0;
  firstSequence = 0;
  lastSequence = 0;
  firstBlock = 0;
  lastBlock = 0;
  /** These three belong to file/subject-table.ts. */
  firstSize = 0;
  lastSize = 0;
  between = 0;
}

/** There are two, so that other subjects can be read while one is edited. */
const readRow = new SubjectRow();
const editedRow = new SubjectRow();
let textBytes = Buffer.alloc(256);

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
  /** The number of subjects. */
  size = 0;
  private readonly seed: number;
  private readonly isLong: boolean;
  private readonly entries: PagedWords;
  private readonly bytes = new ByteSlots();
  private readonly table = new RowTable((entry) => this.entries.get(entry, words.hash));
  private readonly watchers = new Set<SubjectWatcher>();
  /** The last result of `findText`. The checks of a message and its limits ask for the same subject. */
  private recentSubject = noSubject;
  private recentEntry = -1;

  /** `seed`: random, below 2^32. */
  constructor(seed: number, rows: 'short' | 'long' = 'short') {
    this.seed = seed | 0;
    this.isLong = rows === 'long';
    this.entries = new PagedWords(this.isLong ? words.between + 1 : words.firstSize);
    this.tree = new CritBitTree(this);
  }

  /** Memory, in bytes. */
  get memoryBytes(): number {
    return this.table.bytes + this.entries.bytes + this.bytes.bytes + this.tree.bytes;
  }

  // ---- finding ----

  /** The entry of a subject; -1: there is none. */
  find(buffer: Buffer, start: number, end: number): number {
    return this.search(buffer, start, end, this.hash(buffer, start, end));
  }

  /** The entry of a subject; a new one when there was none. */
  ensure(buffer: Buffer, start: number, end: number): number {
    const hash = this.hash(buffer, start, end);
    const entry = this.search(buffer, start, end, hash);
    return entry >= 0 ? entry : this.add(this.entries.allocate(), buffer, start, end, hash);
  }

  /** The same for a subject in latin1. */
  findText(subject: string): number {
    if (subject === this.recentSubject) return this.recentEntry;
    const hash = this.hashText(subject);
    this.recentSubject = subject;
    this.recentEntry = this.search(textBytes, 0, subject.length, hash);
    return this.recentEntry;
  }

  ensureText(subject: string): number {
    const entry = this.findText(subject);
    return entry >= 0 ? entry : this.addText(this.entries.allocate(), subject);
  }

  private search(buffer: Buffer, start: number, end: number, hash: number): number {
    const { entries } = this;
    const table = this.table.tableOf(hash);
    const mask = table.length - 1;
    for (let slot = hash & mask; table[slot] !== 0; slot = (slot + 1) & mask) {
      const entry = table[slot]! - 1;
      const page = entries.open(entry);
      if (page[entries.at + words.hash] !== hash) continue;
      if (this.bytes.equals(page[entries.at + words.position]! - 1, buffer, start, end))
        return entry;
    }
    return -1;
  }

  /** Announces how many subjects are about to be added to an empty index. */
  expect(subjects: number): void {
    if (this.size === 0) this.table.expect(subjects);
  }

  private addText(entry: number, subject: string): number {
    const hash = this.hashText(subject);
    return this.add(entry, textBytes, 0, subject.length, hash);
  }

  private add(entry: number, buffer: Buffer, start: number, end: number, hash: number): number {
    this.entries.set(entry, words.position, this.bytes.store(buffer, start, end) + 1);
    this.entries.set(entry, words.hash, hash);
    this.size++;
    this.table.add(entry, hash);
    this.tree.insert(entry);
    this.recentSubject = noSubject;
    return entry;
  }

  /** Forgets a subject. Call it after `edit`, in place of `save`. */
  remove(entry: number): void {
    this.tree.remove(entry);
    this.table.remove(entry, this.entries.get(entry, words.hash));
    this.bytes.release(this.entries.get(entry, words.position) - 1);
    this.entries.free(entry);
    this.recentSubject = noSubject;
    if (--this.size === 0 && this.rows > keptRowsMax) this.clear();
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
    this.size = 0;
    this.recentSubject = noSubject;
    for (const watcher of this.watchers) watcher.onCleared();
    for (const [i, subject] of kept.entries()) this.addText(entries[i]!, subject);
  }

  // ---- fields ----

  /** Begins a change of a subject. No other may begin before `save` or `remove`. */
  edit(entry: number): SubjectRow {
    if (this.watchers.size > 0 && this.total(entry) > 0)
      for (const watcher of this.watchers) watcher.onChanging(entry);
    return this.read(entry, editedRow);
  }

  /** The result is valid until the next call. */
  read(entry: number, row = readRow): SubjectRow {
    const page = this.entries.open(entry);
    const { at } = this.entries;
    row.entry = entry;
    row.page = page;
    row.at = at;
    row.total = page[at + words.total]! + page[at + words.total + 1]! * two32;
    row.firstSequence =
      page[at + words.firstSequence]! + page[at + words.firstSequence + 1]! * two32;
    row.lastSequence = page[at + words.lastSequence]! + page[at + words.lastSequence + 1]! * two32;
    row.firstBlock = page[at + words.firstBlock]!;
    row.lastBlock = page[at + words.lastBlock]!;
    if (!this.isLong) return row;
    row.firstSize = page[at + words.firstSize]!;
    row.lastSize = page[at + words.lastSize]!;
    row.between = page[at + words.between]!;
    return row;
  }

  save(row: SubjectRow): void {
    const { page, at } = row;
    // A word takes the lower 32 bits of what it is given.
    page[at + words.total] = row.total;
    page[at + words.total + 1] = row.total / two32;
    page[at + words.firstSequence] = row.firstSequence;
    page[at + words.firstSequence + 1] = row.firstSequence / two32;
    page[at + words.lastSequence] = row.lastSequence;
    page[at + words.lastSequence + 1] = row.lastSequence / two32;
    page[at + words.firstBlock] = row.firstBlock;
    page[at + words.lastBlock] = row.lastBlock;
    if (this.isLong) {
      page[at + words.firstSize] = row.firstSize;
      page[at + words.lastSize] = row.lastSize;
      page[at + words.between] = row.between;
    }
    if (this.watchers.size > 0) for (const watcher of this.watchers) watcher.onChanged(row.entry);
  }

  total(entry: number): number {
    return this.entries.getWide(entry, words.total);
  }

  firstSequence(entry: number): number {
    return this.entries.getWide(entry, words.firstSequence);
  }

  lastSequence(entry: number): number {
    return this.entries.getWide(entry, words.lastSequence);
  }

  firstBlock(entry: number): number {
    return this.entries.get(entry, words.firstBlock);
  }

  lastBlock(entry: number): number {
    return this.entries.get(entry, words.lastBlock);
  }

  /** The subject, decoded as latin1. */
  subject(entry: number): string {
    const { buffer, start, length } = this.key(entry);
    return buffer.latin1Slice(start, start + length);
  }

  key(entry: number): Slot {
    return this.bytes.at(this.entries.get(entry, words.position) - 1);
  }

  watch(watcher: SubjectWatcher): void {
    this.watchers.add(watcher);
  }

  unwatch(watcher: SubjectWatcher): void {
    this.watchers.delete(watcher);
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

  /** All entries in no order. */
  forEach(visit: (entry: number) => void): void {
    this.visitAll(0, this.rows, visit);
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
      if (this.size > left && this.isPrefixOfAll(filter)) return undefined;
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
    const { buffer, start, length } = this.key(entry);
    return test.matches(buffer, start, start + length);
  }

  /** Iterates lazily, in byte order, over the entries whose subject matches. It may also return some that do not. */
  cursor(filter: SubjectFilter): SubjectCursor {
    return new SubjectCursor(this, this.tree, filter);
  }

  private hash(buffer: Buffer, start: number, end: number): number {
    let hash = this.seed;
    for (let i = start; i < end; i++) hash = Math.imul(hash ^ buffer[i]!, hashFactor);
    return mixHash(hash);
  }

  /** The same hash. It copies the subject to `textBytes` on the way. */
  private hashText(subject: string): number {
    if (subject.length > textBytes.length) textBytes = Buffer.alloc(subject.length * 2);
    const bytes = textBytes;
    let hash = this.seed;
    for (let i = 0; i < subject.length; i++) {
      bytes[i] = subject.charCodeAt(i);
      hash = Math.imul(hash ^ bytes[i]!, hashFactor);
    }
    return mixHash(hash);
  }
}
