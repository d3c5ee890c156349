/**
 * Hot: the subjects of a stream (format/subject-index.ts) with the positions of their messages: the first and the last
 * one of every subject, and all messages of subjects that have few. So the value of a key and those before it are
 * found without a search, and limits count without reading messages.
 *
 * A subject is _known_ if all its messages are: the first, those between (sequence-lists.ts) and the last. A subject
 * with too many messages is not known, nor is one for which we only have nats-server's index.db. Then a sequence may
 * be 0, and the reader has to find it. It is known again when two messages are left.
 *
 * First and last block are hints, as in index.db: not above the real first, not below the real last.
 */

import { SubjectIndex } from '../format/subject-index.ts';
import { storeSizes } from '../sizes.ts';
import type { StoreConfig } from '../stream-store.ts';
import { gapMax, SequenceLists } from './sequence-lists.ts';
import type { SubjectTally } from './subject-tally.ts';

/** The index keeps these with a subject: sizes of the first and last record (0: not known), and the list of those between. */
const own = { firstSize: 0, lastSize: 1, between: 2 } as const;
/** A value of `between`. A list is stored as its number plus 1. */
const notKnown = 0;

/** Stands for the sequence of a message that is not known to be the first or the last one. */
const unnamed = -1;

/** The largest history of a key-value bucket. */
const bucketHistoryMax = 64;
/** Longer lists would take too long to search. */
const historyMax = 1024;
/** Without its floor, a subject is searched from the beginning of its first block. */
const floorsMax = 1024;

export class SubjectTable {
  readonly index: SubjectIndex;
  private readonly lists = new SequenceLists();
  private readonly stream: { readonly config: StoreConfig };
  /** The subjects whose last message has to be searched for, and the sequence from which the search continues downwards. */
  readonly withoutLast = new Map<number, number>();
  /** For some subjects whose first message has to be searched for: they have none below this sequence. */
  private readonly floors = new Map<number, number>();
  /** It exists while the subjects are counted again. */
  tally: SubjectTally | undefined = undefined;

  constructor(seed: number, stream: { readonly config: StoreConfig }) {
    this.index = new SubjectIndex(seed, 3);
    this.stream = stream;
  }

  get size(): number {
    return this.index.size;
  }

  /** Whether the stream keeps so few messages per subject that it pays to list them all. */
  get isHistory(): boolean {
    const { maxMsgsPerSubject } = this.stream.config;
    return maxMsgsPerSubject > 1 && maxMsgsPerSubject <= historyMax;
  }

  /** Whether the lists are worth a look at all messages at a start. The gets of a bucket depend on them, whatever its size. */
  isListedAtStart(bytes: number): boolean {
    const isBucket = this.stream.config.maxMsgsPerSubject <= bucketHistoryMax;
    return this.isHistory && (isBucket || bytes < storeSizes.listedAtStartBytes);
  }

  /** The subject's entry, or -1 if no message has this subject. */
  find(subject: string): number {
    return this.index.findText(subject);
  }

  /** The caller must add a message to each subject in `kept`. */
  clear(kept?: readonly string[]): void {
    this.index.clear(kept);
    this.lists.clear();
    this.withoutLast.clear();
    this.floors.clear();
    this.tally?.onCleared();
  }

  // ---- what is known of a subject ----

  isKnown(entry: number): boolean {
    return this.index.own(entry, own.between) !== notKnown;
  }

  /** Sizes of the first and last record; 0: not known. */
  firstSize(entry: number): number {
    return this.index.own(entry, own.firstSize);
  }

  lastSize(entry: number): number {
    return this.index.own(entry, own.lastSize);
  }

  /** `size` 0: not known. */
  setFirst(entry: number, sequence: number, size: number): void {
    this.index.setFirstSequence(entry, sequence);
    this.index.setOwn(entry, own.firstSize, size);
    if (this.floors.size > 0) this.floors.delete(entry);
  }

  /** Of a subject whose first message is not known: the sequence at which a search for it may begin, or 0. */
  floorOf(entry: number): number {
    return this.floors.get(entry) ?? 0;
  }

  setFloor(entry: number, sequence: number): void {
    if (this.floors.size >= floorsMax) this.floors.clear();
    this.floors.set(entry, sequence);
  }

  setLast(entry: number, sequence: number, size: number): void {
    this.index.setLastSequence(entry, sequence);
    this.index.setOwn(entry, own.lastSize, size);
    if (this.withoutLast.size > 0) this.withoutLast.delete(entry);
  }

  /** The last message was looked for and found. */
  learnLast(entry: number, sequence: number, size: number): void {
    const { index } = this;
    if (index.isWatched) index.changing(entry);
    this.setLast(entry, sequence, size);
    if (index.isWatched) index.changed(entry);
  }

  private list(entry: number): number {
    return this.index.own(entry, own.between) - 1;
  }

  private setList(entry: number, list: number): void {
    this.index.setOwn(entry, own.between, list + 1);
  }

  /** Forgets the list of messages between the first and the last one. */
  forget(entry: number): void {
    if (!this.isKnown(entry)) return;
    this.lists.drop(this.list(entry));
    this.index.setOwn(entry, own.between, notKnown);
  }

  /** All messages of a known subject, ascending, with their sizes; both valid until the next question. */
  messages(entry: number): {
    readonly sequences: readonly number[];
    readonly sizes: readonly number[];
  } {
    const { index, lists } = this;
    const first = index.firstSequence(entry);
    const last = index.lastSequence(entry);
    lists.read(this.list(entry), first);
    lists.sequences.unshift(first);
    lists.sizes.unshift(this.firstSize(entry));
    if (last === first) return lists;
    lists.sequences.push(last);
    lists.sizes.push(this.lastSize(entry));
    return lists;
  }

  /** The first message of a known subject from a sequence on; 0: there is none. */
  nextOf(entry: number, from: number): number {
    const first = this.index.firstSequence(entry);
    if (first >= from) return first;
    const last = this.index.lastSequence(entry);
    if (last < from) return 0;
    return this.lists.seek(this.list(entry), first, from) || last;
  }

  /** The size of a subject's first message, or of any message of a known subject; 0 if it has to be read. */
  sizeOf(entry: number, sequence: number): number {
    const { index, lists } = this;
    const first = index.firstSequence(entry);
    if (sequence === first) return this.firstSize(entry);
    if (sequence === index.lastSequence(entry)) return this.lastSize(entry);
    const found = lists.seek(this.list(entry), first, sequence);
    return found > 0 && found === sequence ? lists.foundSize() : 0;
  }

  /** The last message of a known subject up to a sequence; 0: there is none. */
  lastOf(entry: number, upTo: number): number {
    const last = this.index.lastSequence(entry);
    if (last <= upTo) return last;
    const first = this.index.firstSequence(entry);
    if (first > upTo) return 0;
    this.lists.seek(this.list(entry), first, upTo + 1);
    return this.lists.place.before;
  }

  /** Messages of a known subject from a sequence on. */
  countFrom(entry: number, from: number): number {
    const { index, lists } = this;
    const first = index.firstSequence(entry);
    if (first >= from) return index.total(entry);
    if (index.lastSequence(entry) < from) return 0;
    lists.seek(this.list(entry), first, from);
    return index.total(entry) - 1 - lists.place.passed;
  }

  // ---- messages come ----

  /** Adds the newest message of the stream. */
  add(
    buffer: Buffer,
    start: number,
    end: number,
    block: number,
    sequence: number,
    size: number,
  ): number {
    const { index } = this;
    const entry = index.ensure(buffer, start, end);
    const total = index.total(entry);
    if (index.isWatched && total > 0) index.changing(entry);
    index.setTotal(entry, total + 1);
    this.tally?.onAdded(entry);
    if (total === 0) {
      index.setFirstBlock(entry, block);
      index.setLastBlock(entry, block);
      this.begin(entry, sequence, size);
    } else {
      if (block > index.lastBlock(entry)) index.setLastBlock(entry, block);
      if (this.isKnown(entry)) this.keepLast(entry, sequence, total);
      this.setLast(entry, sequence, size);
    }
    if (index.isWatched) index.changed(entry);
    return entry;
  }

  /** Records the first and only message of a subject. */
  begin(entry: number, sequence: number, size: number): void {
    this.setFirst(entry, sequence, size);
    this.setLast(entry, sequence, size);
    this.setList(entry, 0);
  }

  /** Moves the last message to the list of those in between, because `next` becomes the last. */
  private keepLast(entry: number, next: number, total: number): void {
    const last = this.index.lastSequence(entry);
    if (next - last >= gapMax) this.forget(entry);
    else if (total === 1) return;
    else if (this.isTooMuch(total)) this.forget(entry);
    else this.setList(entry, this.lists.append(this.list(entry), last, this.lastSize(entry)));
  }

  isTooMuch(total: number): boolean {
    const listedMax = this.isHistory
      ? storeSizes.listedPerKey * Math.ceil(this.stream.config.maxMsgsPerSubject / bucketHistoryMax)
      : storeSizes.listedPerSubject;
    return total > listedMax || this.lists.count >= storeSizes.listedPerStream;
  }

  /** Counts a message in while the stream is rebuilt. Blocks come from the last to the first, and after those of a saved state. */
  recover(entry: number, block: number, sequence: number, size: number): void {
    const { index } = this;
    const total = index.total(entry);
    index.setTotal(entry, total + 1);
    if (this.floors.size > 0) this.floors.delete(entry);
    if (total === 0 || block < index.firstBlock(entry)) index.setFirstBlock(entry, block);
    if (block > index.lastBlock(entry)) index.setLastBlock(entry, block);
    if (total > 0 && index.lastSequence(entry) === 0) this.setLast(entry, sequence, size);
    else this.found(entry, sequence, size);
  }

  /**
   * Records a message found during recovery, in any order. The caller keeps the count. The subject is known when each of its
   * messages was found exactly once.
   */
  found(entry: number, sequence: number, size: number): void {
    const { index, lists } = this;
    const first = index.firstSequence(entry);
    const last = index.lastSequence(entry);
    if (last === 0) {
      this.begin(entry, sequence, size);
      return;
    }
    const isFar = sequence - last >= gapMax || first - sequence >= gapMax;
    if (isFar || this.isTooMuch(index.total(entry))) this.forget(entry);
    const listed = this.isKnown(entry) && first !== last;
    if (sequence > last) {
      if (listed) this.setList(entry, lists.append(this.list(entry), last, this.lastSize(entry)));
      this.setLast(entry, sequence, size);
    } else if (sequence < first) {
      if (listed)
        this.setList(entry, lists.prepend(this.list(entry), first, this.firstSize(entry)));
      this.setFirst(entry, sequence, size);
    } else if (listed) this.setList(entry, lists.add(this.list(entry), first, sequence, size));
  }

  /** Makes a subject known again. `messages` has the sequence and then the size of each of its messages. */
  relist(entry: number, messages: readonly number[]): void {
    const { index } = this;
    if (index.isWatched) index.changing(entry);
    this.setLast(entry, 0, 0);
    for (let i = 0; i < messages.length; i += 2) this.found(entry, messages[i]!, messages[i + 1]!);
    if (index.isWatched) index.changed(entry);
  }

  // ---- messages go ----

  /** Removes a message, and returns how many the subject has left. Removing the last one removes the entry. */
  remove(entry: number, sequence: number): number {
    this.tally?.onRemoved(entry, sequence);
    return this.removeLost(entry, sequence);
  }

  /** Removes the oldest messages of a subject. */
  removeOldest(entry: number, count: number): void {
    const { index } = this;
    const atOnce = this.isKnown(entry) ? 0 : count - 1;
    if (atOnce > 0) {
      if (index.isWatched) index.changing(entry);
      index.setTotal(entry, index.total(entry) - atOnce);
      if (index.isWatched) index.changed(entry);
    }
    for (let left = count - atOnce; left > 0; left--) {
      if (this.removeLost(entry, index.firstSequence(entry) || unnamed) === 0) return;
    }
  }

  /** Removes lost messages until `total` are left. */
  lower(entry: number, total: number, isLive: (sequence: number) => boolean): void {
    const { index } = this;
    const named = this.isKnown(entry)
      ? this.messages(entry).sequences
      : [index.firstSequence(entry), index.lastSequence(entry)];
    const lost = [...new Set(named)].filter((sequence) => sequence > 0 && !isLive(sequence));
    for (let left = index.total(entry); left > total;)
      left = this.removeLost(entry, lost.pop() ?? unnamed);
  }

  /** The same as `remove`, for a message that the stream has not counted since damage was found. */
  removeLost(entry: number, sequence: number): number {
    const { index } = this;
    const left = index.total(entry) - 1;
    if (index.isWatched) index.changing(entry);
    if (left <= 0) {
      this.forget(entry);
      if (this.withoutLast.size > 0) this.withoutLast.delete(entry);
      index.remove(entry);
      return 0;
    }
    index.setTotal(entry, left);
    if (!this.isKnown(entry)) this.removeUnknown(entry, sequence, left);
    else if (sequence === index.firstSequence(entry)) this.dropFirst(entry, sequence);
    else this.removeLater(entry, sequence);
    if (index.isWatched) index.changed(entry);
    return left;
  }

  private dropFirst(entry: number, first: number): void {
    const { index, lists } = this;
    const list = this.list(entry);
    if (list === 0) {
      this.setFirst(entry, index.lastSequence(entry), this.lastSize(entry));
      return;
    }
    this.setFirst(entry, lists.firstSequence(list, first), lists.firstSize(list));
    this.setList(entry, lists.dropFirst(list));
  }

  private removeLater(entry: number, sequence: number): void {
    const { index, lists } = this;
    const first = index.firstSequence(entry);
    const last = index.lastSequence(entry);
    const list = this.list(entry);
    const found = lists.seek(list, first, sequence);
    const { before } = lists.place;
    if (sequence === last && list === 0) this.setLast(entry, first, this.firstSize(entry));
    else if (sequence === last) {
      lists.seek(list, first, before);
      this.setLast(entry, before, lists.foundSize());
      this.setList(entry, lists.dropFound(list));
    } else if (found === sequence && (lists.behindFound(list, found) || last) - before < gapMax)
      this.setList(entry, lists.dropFound(list));
    else this.forget(entry);
  }

  private removeUnknown(entry: number, sequence: number, left: number): void {
    const { index } = this;
    if (index.firstSequence(entry) === sequence) {
      this.setFirst(entry, 0, 0);
      this.setFloor(entry, sequence + 1);
    }
    if (index.lastSequence(entry) === sequence) {
      this.setLast(entry, 0, 0);
      this.withoutLast.set(entry, sequence - 1);
    }
    if (left > 2) return;
    const first = index.firstSequence(entry);
    const last = index.lastSequence(entry);
    if (left === 1 && last > 0) this.begin(entry, last, this.lastSize(entry));
    else if (left === 1 && first > 0) this.begin(entry, first, this.firstSize(entry));
    else if (left === 2 && first > 0 && last - first > 0 && last - first < gapMax) {
      this.setList(entry, 0);
    }
  }
}
