/**
 * Hot: what a memory store has staged and not applied, in order, in parallel arrays: no object per message. The
 * messages themselves lie in the log already, above what is visible. Answers the checks that must see the tail.
 */
import type { FilterSet } from '../filter-set.ts';
import { StoredMsg } from '../stored-msg.ts';
import type { StagedPurge } from './memory-purge.ts';
import type { MemoryState } from './memory-state.ts';

export const stagedKinds = { message: 0, skip: 1, remove: 2, purge: 3, action: 4 } as const;

/** What a mutation carries beyond numbers: only rare ones have it. */
export interface StagedDetail {
  readonly hi: number;
  readonly lo: number;
  /** Of an action: runs when it is applied. */
  readonly run?: () => void;
  /** Of a purge: it is done. */
  readonly purged?: (count: number) => void;
  readonly fail?: (error: Error) => void;
  readonly purge?: StagedPurge;
}

/** Made when somebody asks, so that a burst of rollups does not search the tail once per message. */
interface TailIndex {
  /** How many mutations and purges are indexed. */
  length: number;
  purges: number;
  readonly bySubject: Map<string, number[]>;
  /** By subject: the last sequence that staged purges of that one subject take. */
  readonly goneThrough: Map<string, number>;
  /** The purges with wildcards. */
  readonly wide: StagedPurge[];
}

export class MemoryTail {
  readonly kinds: number[] = [];
  readonly sequences: number[] = [];
  /** A message's subject; a removal's reason. */
  readonly texts: string[] = [];
  readonly sizes: number[] = [];
  readonly details: (StagedDetail | undefined)[] = [];
  /** Sequences whose removal is staged. */
  readonly removing = new Set<number>();
  readonly purges: StagedPurge[] = [];
  /** What staged messages add and removals take. */
  msgs = 0;
  bytes = 0;
  /** All bytes of staged messages. */
  pendingBytes = 0;
  private readonly state: MemoryState;
  /** Of the messages up to `mapped`: the last sequence of each subject, and how many staging adds to each. */
  private lasts: Map<string, number> | undefined;
  private counts: Map<string, number> | undefined;
  private mapped = 0;
  private index: TailIndex | undefined;
  private readonly scratch = new StoredMsg();

  constructor(state: MemoryState) {
    this.state = state;
  }

  get length(): number {
    return this.kinds.length;
  }

  push(kind: number, sequence: number, text: string, size: number, detail?: StagedDetail): void {
    this.kinds.push(kind);
    this.sequences.push(sequence);
    this.texts.push(text);
    this.sizes.push(size);
    this.details.push(detail);
    if (kind === stagedKinds.message) {
      this.msgs++;
      this.bytes += size;
      this.pendingBytes += size;
    } else if (kind === stagedKinds.remove) {
      this.msgs--;
      this.bytes -= size;
      this.removing.add(sequence);
    }
  }

  /** The first `count` are applied. */
  shift(count: number): void {
    for (let i = 0; i < count; i++) this.forget(i);
    if (count === this.length) this.clear();
    else {
      for (const list of [this.kinds, this.sequences, this.texts, this.sizes, this.details]) {
        list.splice(0, count);
      }
    }
    this.lasts = undefined;
    this.counts = undefined;
    this.mapped = 0;
    this.index = undefined;
  }

  private forget(i: number): void {
    const size = this.sizes[i] as number;
    if (this.kinds[i] === stagedKinds.message) {
      this.msgs--;
      this.bytes -= size;
      this.pendingBytes -= size;
    } else if (this.kinds[i] === stagedKinds.remove) {
      this.msgs++;
      this.bytes += size;
      this.removing.delete(this.sequences[i] as number);
    } else if (this.kinds[i] === stagedKinds.purge) this.purges.shift();
  }

  clear(): void {
    for (const list of [this.kinds, this.sequences, this.texts, this.sizes, this.details]) {
      list.length = 0;
    }
    this.removing.clear();
    this.purges.length = 0;
    this.msgs = 0;
    this.bytes = 0;
    this.pendingBytes = 0;
    this.lasts = undefined;
    this.counts = undefined;
    this.mapped = 0;
    this.index = undefined;
  }

  // ---- checks ----

  /** Messages of a literal subject, staged ones counted. */
  countOf(subject: string): number {
    this.map();
    return this.appliedCount(subject) + ((this.counts as Map<string, number>).get(subject) ?? 0);
  }

  private appliedCount(subject: string): number {
    const entry = this.state.index.findText(subject);
    return entry < 0 ? 0 : this.state.index.total(entry);
  }

  /** Size of the oldest message of a literal subject; 0: there is none. */
  oldestSize(subject: string): number {
    const { index, log } = this.state;
    const entry = index.findText(subject);
    let sequence = entry < 0 ? 0 : index.firstSequence(entry);
    while (sequence !== 0 && log.find(sequence)) {
      if (!this.removing.has(sequence)) return log.size;
      sequence = log.after;
    }
    const staged = this.texts.findIndex(
      (text, i) => text === subject && this.kinds[i] === stagedKinds.message,
    );
    return staged < 0 ? 0 : (this.sizes[staged] as number);
  }

  private map(): void {
    this.lasts ??= new Map();
    this.counts ??= new Map();
    const { lasts, counts } = this;
    for (; this.mapped < this.length; this.mapped++) {
      const kind = this.kinds[this.mapped];
      const sequence = this.sequences[this.mapped] as number;
      if (kind === stagedKinds.message) {
        const subject = this.texts[this.mapped] as string;
        lasts.set(subject, sequence);
        counts.set(subject, (counts.get(subject) ?? 0) + 1);
      } else if (kind === stagedKinds.remove && this.state.log.find(sequence)) {
        const { subject } = this.state.log;
        counts.set(subject, (counts.get(subject) ?? 0) - 1);
      }
    }
  }

  /** The last message of a literal subject that is not about to go; 0: none. */
  lastOfSubject(subject: string): number {
    const { index, log } = this.state;
    const entry = index.findText(subject);
    let applied = entry < 0 ? 0 : index.lastSequence(entry);
    if (this.removing.size === 0 && this.purges.length === 0) {
      if (this.length > 0) this.map();
      return this.lasts?.get(subject) ?? applied;
    }
    const ofSubject = this.indexed().bySubject.get(subject);
    const staged = ofSubject?.findLast((sequence) => !this.isGoing(sequence));
    if (staged !== undefined) return staged;
    while (applied > 0 && this.isGoing(applied)) {
      log.find(applied);
      applied = log.before;
    }
    return applied;
  }

  /** The last staged message that matches and is not about to go; 0: none. */
  lastStaged(set: FilterSet): number {
    return this.staying(set).at(-1) ?? 0;
  }

  /** Staged messages that match and are not about to go, ascending. */
  staying(set: FilterSet): readonly number[] {
    if (set.literal !== undefined) return this.stayingOf(set.literal);
    return this.sequences.filter(
      (sequence, i) =>
        this.kinds[i] === stagedKinds.message &&
        this.isMatch(sequence, set) &&
        !this.isGoing(sequence),
    );
  }

  private stayingOf(subject: string): readonly number[] {
    const { bySubject } = this.indexed();
    const staying = bySubject
      .get(subject)
      ?.filter((sequence) => this.state.log.find(sequence) && !this.isGoing(sequence));
    if (staying !== undefined) bySubject.set(subject, staying);
    return staying ?? [];
  }

  private indexed(): TailIndex {
    this.index ??= { length: 0, purges: 0, bySubject: new Map(), goneThrough: new Map(), wide: [] };
    const { index } = this;
    const { bySubject, goneThrough } = index;
    for (; index.length < this.length; index.length++) {
      if (this.kinds[index.length] !== stagedKinds.message) continue;
      const [subject, sequence] = [this.texts[index.length]!, this.sequences[index.length]!];
      if (bySubject.has(subject)) bySubject.get(subject)!.push(sequence);
      else bySubject.set(subject, [sequence]);
    }
    for (; index.purges < this.purges.length; index.purges++) {
      const purge = this.purges[index.purges]!;
      const { literal } = purge.set;
      const through = Math.min(purge.through, purge.end - 1);
      if (literal === undefined) index.wide.push(purge);
      else goneThrough.set(literal, Math.max(through, goneThrough.get(literal) ?? 0));
    }
    return index;
  }

  private isMatch(sequence: number, set: FilterSet): boolean {
    const { scratch } = this;
    if (!this.state.log.find(sequence)) return false;
    this.state.log.load(scratch);
    return set.matches(scratch.buffer, scratch.subjectStart, scratch.subjectEnd);
  }

  /** Its removal is staged, or a purge that takes it. */
  isGoing(sequence: number): boolean {
    if (this.removing.has(sequence)) return true;
    if (this.purges.length === 0 || !this.state.log.find(sequence)) return false;
    const { goneThrough, wide } = this.indexed();
    if (sequence <= (goneThrough.get(this.state.log.subject) ?? 0)) return true;
    this.state.log.load(this.scratch);
    const { buffer, subjectStart, subjectEnd } = this.scratch;
    return wide.some(
      ({ set, through, end }) =>
        sequence <= through && sequence < end && set.matches(buffer, subjectStart, subjectEnd),
    );
  }
}
