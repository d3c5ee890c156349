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

import { SubjectIndex, type SubjectRow } from '../format/subject-index.ts';
import { storeSizes } from '../sizes.ts';
import type { StoreConfig } from '../stream-store.ts';
import { gapMax, SequenceLists } from './sequence-lists.ts';
import type { SubjectTally } from './subject-tally.ts';

/** `between` in the row of a subject that is not known. Otherwise it is the list plus 1. A size of 0 is not known either. */
const notKnown = 0;
const emptyList = 1;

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
    this.index = new SubjectIndex(seed, 'long');
    this.stream = stream;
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
    return this.index.read(entry).between !== notKnown;
  }

  /** The size of the first record; 0: not known. */
  firstSize(entry: number): number {
    return this.index.read(entry).firstSize;
  }

  /** Of a subject whose first message is not known: the sequence at which a search for it may begin, or 0. */
  floorOf(entry: number): number {
    return this.floors.get(entry) ?? 0;
  }

  setFloor(entry: number, sequence: number): void {
    if (this.floors.size >= floorsMax) this.floors.clear();
    this.floors.set(entry, sequence);
  }

  /** All messages of a known subject, ascending, with their sizes; both valid until the next question. */
  messages(entry: number): Readonly<Record<'sequences' | 'sizes', readonly number[]>> {
    const { lists } = this;
    const row = this.index.read(entry);
    lists.read(row.between - 1, row.firstSequence);
    lists.sequences.unshift(row.firstSequence);
    lists.sizes.unshift(row.firstSize);
    if (row.lastSequence === row.firstSequence) return lists;
    lists.sequences.push(row.lastSequence);
    lists.sizes.push(row.lastSize);
    return lists;
  }

  /** As `SequenceLists.seek`, among the messages between the first and the last one. */
  private seek(row: Readonly<SubjectRow>, from: number): number {
    return this.lists.seek(row.between - 1, row.firstSequence, from);
  }

  /** The first message of a known subject from a sequence on; 0: there is none. */
  nextOf(entry: number, from: number): number {
    const row = this.index.read(entry);
    if (row.firstSequence >= from) return row.firstSequence;
    return row.lastSequence < from ? 0 : this.seek(row, from) || row.lastSequence;
  }

  /** The size of a message of a known subject; 0 if it has to be read. */
  sizeOf(entry: number, sequence: number): number {
    const row = this.index.read(entry);
    if (sequence === row.firstSequence) return row.firstSize;
    if (sequence === row.lastSequence) return row.lastSize;
    return sequence > 0 && this.seek(row, sequence) === sequence ? this.lists.seen.size : 0;
  }

  /** The last message of a known subject up to a sequence; 0: there is none. */
  lastOf(entry: number, upTo: number): number {
    const row = this.index.read(entry);
    if (row.lastSequence <= upTo) return row.lastSequence;
    if (row.firstSequence > upTo) return 0;
    this.seek(row, upTo + 1);
    return this.lists.place.before;
  }

  /** Messages of a known subject from a sequence on. */
  countFrom(entry: number, from: number): number {
    const row = this.index.read(entry);
    if (row.firstSequence >= from) return row.total;
    if (row.lastSequence < from) return 0;
    this.seek(row, from);
    return row.total - 1 - this.lists.place.passed;
  }

  // ---- messages come ----

  /** Adds the newest message of the stream. */
  add(subject: string, block: number, sequence: number, size: number): void {
    const row = this.index.edit(this.index.ensureText(subject));
    this.tally?.onAdded(row.entry);
    if (row.total === 0) {
      row.firstBlock = block;
      setOnly(row, sequence, size);
    } else this.addLast(row, sequence, size);
    row.total++;
    row.lastBlock = Math.max(row.lastBlock, block);
    this.index.save(row);
  }

  /** The message that was the last one goes to the list of those in between. */
  private addLast(row: SubjectRow, sequence: number, size: number): void {
    const hasTwo = row.firstSequence !== row.lastSequence;
    if (row.between === notKnown) {
      if (this.withoutLast.size > 0) this.withoutLast.delete(row.entry);
    } else if (sequence - row.lastSequence >= gapMax || (hasTwo && this.isTooMuch(row.total)))
      this.forget(row);
    else if (hasTwo)
      row.between = this.lists.append(row.between - 1, row.lastSequence, row.lastSize) + 1;
    row.lastSequence = sequence;
    row.lastSize = size;
  }

  isTooMuch(total: number): boolean {
    const listedMax = this.isHistory
      ? storeSizes.listedPerKey * Math.ceil(this.stream.config.maxMsgsPerSubject / bucketHistoryMax)
      : storeSizes.listedPerSubject;
    return total > listedMax || this.lists.count >= storeSizes.listedPerStream;
  }

  /** Forgets the list of messages between the first and the last one. */
  private forget(row: SubjectRow): void {
    if (row.between > emptyList) this.lists.drop(row.between - 1);
    row.between = notKnown;
  }

  /** Call it for a subject that was not known, when it has changed. An end that is known now needs no search. */
  private endSearches({ entry, total, firstSequence, lastSequence }: SubjectRow): void {
    if (this.floors.size > 0 && (firstSequence > 0 || total <= 0)) this.floors.delete(entry);
    if (this.withoutLast.size > 0 && (lastSequence > 0 || total <= 0))
      this.withoutLast.delete(entry);
  }

  /** The last message was looked for and found. */
  learnLast(entry: number, sequence: number, size: number): void {
    const row = this.index.edit(entry);
    row.lastSequence = sequence;
    row.lastSize = size;
    knowIfFew(row);
    this.endSearches(row);
    this.index.save(row);
  }

  /** Counts a message in while the stream is rebuilt. Blocks come from the last to the first, and after those of a saved state. */
  recover(entry: number, block: number, sequence: number, size: number): void {
    const row = this.index.edit(entry);
    const isNew = row.total++ === 0;
    if (this.floors.size > 0) this.floors.delete(entry);
    if (isNew || block < row.firstBlock) row.firstBlock = block;
    row.lastBlock = Math.max(row.lastBlock, block);
    if (!isNew && row.lastSequence === 0) this.addLast(row, sequence, size);
    else this.insert(row, sequence, size);
    this.index.save(row);
  }

  /**
   * Records a message found during recovery, in any order. The caller keeps the count. The subject is known when each of its
   * messages was found exactly once.
   */
  found(entry: number, sequence: number, size: number): void {
    const row = this.index.edit(entry);
    this.insert(row, sequence, size);
    this.index.save(row);
  }

  private insert(row: SubjectRow, sequence: number, size: number): void {
    const { lists } = this;
    const { firstSequence: first, lastSequence: last } = row;
    if (first - sequence >= gapMax || this.isTooMuch(row.total)) this.forget(row);
    const list = row.between - 1;
    const isListed = row.between !== notKnown && first !== last;
    if (last === 0) setOnly(row, sequence, size);
    else if (sequence > last) this.addLast(row, sequence, size);
    else if (sequence < first) {
      if (isListed) row.between = lists.prepend(list, first, row.firstSize) + 1;
      row.firstSequence = sequence;
      row.firstSize = size;
    } else if (isListed) row.between = lists.add(list, first, sequence, size) + 1;
    this.endSearches(row);
  }

  /** Makes a subject known again. `messages` has the sequence and then the size of each of its messages. */
  relist(entry: number, messages: readonly number[]): void {
    const row = this.index.edit(entry);
    row.lastSequence = 0;
    for (let i = 0; i < messages.length; i += 2) this.insert(row, messages[i]!, messages[i + 1]!);
    this.index.save(row);
  }

  // ---- messages go ----

  /**
   * Removes a message, and returns how many the subject has left. Removing the last one removes the entry. The caller may know
   * that the subject has no messages before `firstBlock`.
   */
  remove(entry: number, sequence: number, firstBlock = 0): number {
    this.tally?.onRemoved(entry, sequence);
    const row = this.index.edit(entry);
    row.firstBlock = Math.max(row.firstBlock, firstBlock);
    return this.takeOut(row, sequence);
  }

  /** The same for a message that the stream has not counted since damage was found. */
  removeLost(entry: number, sequence: number): number {
    return this.takeOut(this.index.edit(entry), sequence);
  }

  /** Removes the oldest messages of a subject. */
  removeOldest(entry: number, count: number): void {
    for (let left = count; left > 0;) {
      const row = this.index.edit(entry);
      const atOnce = row.between === notKnown ? left : 1;
      row.total -= atOnce - 1;
      left -= atOnce;
      if (this.takeOut(row, row.firstSequence || unnamed) === 0) return;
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

  private takeOut(row: SubjectRow, sequence: number): number {
    const left = --row.total;
    if (left <= 0) {
      this.forget(row);
      this.endSearches(row);
      this.index.remove(row.entry);
      return 0;
    }
    if (row.between === notKnown) this.removeUnknown(row, sequence);
    else if (sequence !== row.firstSequence) this.removeLater(row, sequence);
    else if (row.between === emptyList) setOnly(row, row.lastSequence, row.lastSize);
    else {
      row.between = this.lists.dropFirst(row.between - 1, sequence) + 1;
      row.firstSequence = this.lists.seen.sequence;
      row.firstSize = this.lists.seen.size;
    }
    this.index.save(row);
    return left;
  }

  private removeLater(row: SubjectRow, sequence: number): void {
    const { lists } = this;
    const last = row.lastSequence;
    const list = row.between - 1;
    const found = this.seek(row, sequence);
    const { before } = lists.place;
    if (sequence === last && list === 0) setOnly(row, row.firstSequence, row.firstSize);
    else if (sequence === last) {
      row.lastSequence = this.seek(row, before);
      row.lastSize = lists.seen.size;
      row.between = lists.dropFound(list) + 1;
    } else if (found === sequence && (lists.behindFound(list, found) || last) - before < gapMax)
      row.between = lists.dropFound(list) + 1;
    else this.forget(row);
  }

  private removeUnknown(row: SubjectRow, sequence: number): void {
    if (row.firstSequence === sequence) {
      row.firstSequence = row.firstSize = 0;
      this.setFloor(row.entry, sequence + 1);
    }
    if (row.lastSequence === sequence) {
      row.lastSequence = row.lastSize = 0;
      this.withoutLast.set(row.entry, sequence - 1);
    }
    knowIfFew(row);
    this.endSearches(row);
  }
}

function setOnly(row: SubjectRow, sequence: number, size: number): void {
  row.firstSequence = row.lastSequence = sequence;
  row.firstSize = row.lastSize = size;
  row.between = emptyList;
}

/** A subject is known again if its ends are all that it has. */
function knowIfFew(row: SubjectRow): void {
  const { total, firstSequence: first, lastSequence: last } = row;
  if (total === 1 && last > 0) setOnly(row, last, row.lastSize);
  else if (total === 1 && first > 0) setOnly(row, first, row.firstSize);
  else if (total === 2 && first > 0 && last > first && last - first < gapMax)
    row.between = emptyList;
}
