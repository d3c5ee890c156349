/**
 * Hot: the message ids of the last while, for finding duplicates. Ids are numbered as they come and kept in pages, and a hash table
 * finds the newest number of an id. They leave in the order of their times when they are older than the window. As in nats-server,
 * only the window bounds them: who publishes ids pays for them. Nothing large is ever copied, so growing causes no pause.
 */
import { randomInt } from 'node:crypto';
import { firstWhere } from '../../base/first-at-least.ts';
import type { MsgIdEntry } from '../../store/format/msg-ids-db.ts';
import { mixHash, RowTable } from '../../store/format/row-table.ts';
import { IdPage, idsPerPage, pageBits } from './id-page.ts';

/** Expired entries that one new entry removes. */
const expiredPerAdd = 4;
/** What one `slice` looks at, and returns, at most. One id may exceed the bytes. */
const sliceMax = { looked: 65_536, ids: 4096, bytes: 128 << 10 } as const;
/** The table holds the lower bits of an id's number. */
const rowMask = 2 ** 30 - 1;
const atMask = idsPerPage - 1;
/** So that nobody can choose ids that collide. No result depends on it, so it need not follow the seed of a simulation. */
const seed = randomInt(2 ** 31);

/** An id is latin1. */
function hashOf(id: string): number {
  let hash = seed;
  for (let i = 0; i < id.length; i++) {
    hash = Math.imul(hash ^ id.charCodeAt(i), 0x9e37_79b1);
    hash ^= hash >>> 15;
  }
  return mixHash(hash);
}

export class DedupeWindow {
  /** Milliseconds; 0: nothing is remembered. */
  windowMs: number;
  /** No id leaves before this time. */
  private prolongedMs = 0;
  /** Before this time a new entry finds none to remove. */
  private dueMs = 0;
  /** The numbers of the first id, and of the next one. */
  private head = 0;
  private tail = 0;
  /** The first page is that of `head`. */
  private pages: IdPage[] = [];
  /** The id of a stream's last message counts beyond the window. */
  private keptId = '';
  private keptSequence = 0;
  /** When messages were erased, by sequence. Their ids still find duplicates, but go to no file and no other server. */
  private erased: Map<number, number> | undefined = undefined;
  /** The same holds for these ascending pairs of a first and a last sequence. */
  erasedRanges: readonly number[] = [];
  /** The id that was last looked for, if that was in vain, and its hash. It is usually the next to be added. */
  private missed: string | undefined = undefined;
  private soughtHash = 0;
  private readonly table = new RowTable((row) => this.pageOf(row).hashes[row & atMask]!);

  constructor(windowMs: number) {
    this.windowMs = windowMs;
  }

  /** Ids that are remembered. */
  get size(): number {
    return this.tail - this.head;
  }

  get memoryBytes(): number {
    return this.pages.reduce((sum, page) => sum + page.memoryBytes, this.table.bytes);
  }

  /** The window begins again for all ids. */
  prolong(nowMs: number): void {
    this.prolongedMs = nowMs + this.windowMs;
  }

  /** The sequence of the message with this id; 0: none within the window. */
  find(id: string, nowMs: number): number {
    const n = this.search(id);
    if (n < 0) return 0;
    const page = this.pageOf(n);
    const endMs = Math.max(page.timeMs(n & atMask) + this.windowMs, this.prolongedMs);
    return endMs > nowMs ? page.sequence(n & atMask) : 0;
  }

  /** An id that comes after newer ones takes memory until those have left. */
  add(id: string, sequence: number, timeMs: number): void {
    if (this.windowMs <= 0) {
      this.keepLast(id, sequence);
      return;
    }
    if (timeMs >= this.dueMs || this.tail - this.head < 2)
      this.dueMs = this.expire(timeMs, expiredPerAdd);
    const older = id === this.missed ? -1 : this.search(id);
    if (older >= 0) this.unlist(older);
    const { pages, soughtHash: hash } = this;
    const n = this.tail++;
    this.missed = undefined;
    const page = this.pageOf(n) ?? (pages[pages.length] = new IdPage(pages.at(-1)));
    page.put(n & atMask, id, sequence, timeMs, hash);
    this.table.add(n & rowMask, hash);
  }

  /** The same for an id that may be known already: a log is applied again after a start. */
  learn(id: string, sequence: number, timeMs: number): void {
    if (this.size > 0 && this.sequenceOf(this.tail - 1) > sequence) this.keepTail();
    this.keepLast(id, sequence);
    if (this.find(id, timeMs) < sequence) this.add(id, sequence, timeMs);
  }

  /** `idOf` knows this id until a later one is kept, however old it gets. */
  keepLast(id: string, sequence: number): void {
    if (id === '' || sequence < this.keptSequence) return;
    this.keptId = id;
    this.keptSequence = sequence;
  }

  private keepTail(): void {
    const n = this.tail - 1;
    if (this.sequenceOf(n) > this.keptSequence)
      this.keepLast(this.pageOf(n).id(n & atMask), this.sequenceOf(n));
  }

  /** Forgets what is past the window, at most `max` entries; returns `nextExpiryMs`. */
  expire(nowMs: number, max: number = Number.POSITIVE_INFINITY): number {
    for (let i = 0; i < max && this.nextExpiryMs <= nowMs; i++) {
      if (this.size === 1) this.keepTail();
      this.unlist(this.head);
      if (++this.head === this.tail) this.clear();
      else if ((this.head & atMask) === 0) this.pages.shift();
    }
    return this.nextExpiryMs;
  }

  /** When the first entry leaves the window, in milliseconds since 1970; Infinity: there is none. */
  get nextExpiryMs(): number {
    if (this.head === this.tail) return Number.POSITIVE_INFINITY;
    return Math.max(this.pages[0]!.timeMs(this.head & atMask) + this.windowMs, this.prolongedMs);
  }

  /** `last` is the last sequence of the stream. */
  onErased(sequence: number, last: number, nowMs: number): void {
    this.erased ??= new Map();
    for (const [one, ms] of this.erased) {
      if (ms + 2 * this.windowMs >= nowMs) break;
      if (one !== last) this.erased.delete(one);
    }
    this.erased.set(sequence, nowMs);
  }

  isErased(sequence: number): boolean {
    const at = firstWhere(this.erasedRanges, (bound) => bound >= sequence);
    return at % 2 === 1 || this.erasedRanges[at] === sequence || !!this.erased?.has(sequence);
  }

  /** What was stored above `sequence` never was. */
  dropAfter(sequence: number): void {
    if (this.keptSequence > sequence) [this.keptId, this.keptSequence] = ['', 0];
    while (this.tail > this.head && this.sequenceOf(this.tail - 1) > sequence) {
      this.unlist(--this.tail);
    }
  }

  /** The id of the message with this sequence, '' when it is not known. */
  idOf(sequence: number): string {
    if (sequence === this.keptSequence) return this.keptId;
    for (let n = this.tail - 1; n >= this.head; n--) {
      const found = this.sequenceOf(n);
      if (found === sequence) return this.pageOf(n).id(n & atMask);
      if (found < sequence) break;
    }
    return '';
  }

  /** All that is remembered, in the order in which it came. What expires or comes meanwhile may be left out. */
  *entries(): Generator<MsgIdEntry, void> {
    for (let n = this.head; n < this.tail; n = Math.max(n + 1, this.head)) {
      const page = this.pageOf(n);
      const at = n & atMask;
      const sequence = page.sequence(at);
      if (!this.isErased(sequence)) yield { id: page.id(at), sequence, timeMs: page.timeMs(at) };
    }
  }

  /** Some ids of these sequences. `from` is 0, or `next` of the previous slice; after the last one `next` is 0. */
  slice(from: number, after: number, through: number): { ids: MsgIdEntry[]; next: number } {
    const ids: MsgIdEntry[] = [];
    let n = Math.max(from, this.head);
    const end = Math.min(this.tail, n + sliceMax.looked);
    for (let bytes = 0; n < end && ids.length < sliceMax.ids && bytes < sliceMax.bytes; n++) {
      const page = this.pageOf(n);
      const sequence = page.sequence(n & atMask);
      if (sequence <= after || sequence > through || this.isErased(sequence)) continue;
      const id = page.id(n & atMask);
      ids.push({ id, sequence, timeMs: page.timeMs(n & atMask) });
      bytes += id.length;
    }
    return { ids, next: n < this.tail ? n : 0 };
  }

  clear(): void {
    this.table.clear();
    this.pages = [];
    // A page is filled from its beginning.
    this.tail = Math.ceil(this.tail / idsPerPage) * idsPerPage;
    this.head = this.tail;
  }

  /** The row of an id; -1: it is not there. */
  private search(id: string): number {
    const hash = hashOf(id);
    const table = this.table.tableOf(hash);
    const mask = table.length - 1;
    this.soughtHash = hash;
    this.missed = undefined;
    for (let slot = hash & mask; table[slot] !== 0; slot = (slot + 1) & mask) {
      const row = table[slot]! - 1;
      const page = this.pageOf(row);
      if (page.hashes[row & atMask] === hash && page.id(row & atMask) === id) return row;
    }
    this.missed = id;
    return -1;
  }

  private unlist(n: number): void {
    const { hashes } = this.pageOf(n);
    const hash = hashes[n & atMask]!;
    if (hash >= 0) this.table.remove(n & rowMask, hash);
    hashes[n & atMask] = -1;
  }

  /** Takes the number of an id, or its row. */
  private pageOf(n: number): IdPage {
    const { head } = this;
    return this.pages[(((n - head) & rowMask) + (head & atMask)) >> pageBits]!;
  }

  private sequenceOf(n: number): number {
    return this.pageOf(n).sequence(n & atMask);
  }
}
