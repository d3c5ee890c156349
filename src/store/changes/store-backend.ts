/**
 * The interface that the code in this folder needs from a store. The file store and the memory store each implement it.
 */
import type { FilterSet } from '../filter-set.ts';
import type { SubjectIndex } from '../format/subject-index.ts';
import type { RemovalReason } from '../stream-store.ts';
import type { Steps } from './change-line.ts';
import type { Scan } from './scan.ts';
import type { StagedChange } from './staged-queue.ts';

/** The result of the last search. After `cold`, only `sequence` is set, and says where the search continues. */
export class FoundMsg {
  sequence = 0;
  subject = '';
  size = 0;
  /** Both are 0 if the message was found without reading it. */
  timeHi = 0;
  timeLo = 0;

  set(sequence: number, subject: string, size: number, timeHi: number, timeLo: number): 'ok' {
    this.sequence = sequence;
    this.subject = subject;
    this.size = size;
    this.timeHi = timeHi;
    this.timeLo = timeLo;
    return 'ok';
  }
}

/** After `cold`, call `load` at once, and try again when it has resolved. */
export type SearchResult = 'ok' | 'none' | 'cold';

/** The messages that are applied. Searches set `found`. */
export interface AppliedMessages {
  readonly index: SubjectIndex;
  readonly counts: Readonly<Record<'msgs' | 'bytes' | 'lastSequence', number>>;
  readonly found: FoundMsg;
  has(sequence: number): boolean;
  /** The first message from a sequence on that matches. */
  next(from: number, set: FilterSet): SearchResult;
  /** The same for one subject, which has this entry in the index. */
  nextOfSubject(from: number, subject: string, entry: number): SearchResult;
  /** Whether `nextOfSubject` finds the messages of this subject without a search through the stream. */
  isListed(entry: number): boolean;
  /** Lists the subjects again that have few messages by now. Nothing is removed meanwhile. */
  listSubjects?(scan: Scan): Steps;
  /** The sequence of the subject's last message up to a bound; 0 if there is none; undefined if that needs the disk. */
  lastOfSubject(upTo: number, subject: string, entry: number): number | undefined;
  /** The same for the last message that matches. */
  lastMatch(set: FilterSet): number | undefined;
  /** Counts the messages that match, up to a sequence. Nothing is removed meanwhile. */
  count(set: FilterSet, through: number): Promise<number>;
  /** Loads the data that the last `cold` result needs. Rejects with the error of the disk. */
  load(): Promise<void>;
}

/** How a store applies committed changes. It decides nothing, and never needs the disk. */
export interface ChangeApplier<Place> {
  applyMessage(change: StagedChange<Place>): void;
  applySkip(change: StagedChange<Place>): void;
  applyRemoval(change: StagedChange<Place>): void;
}

/** The oldest messages below `end` have to go, until at least so many messages and so many bytes are removed. */
export interface FrontGoal {
  readonly end: number;
  readonly msgs: number;
  readonly bytes: number;
}

/** How a store stages removals. The messages may be applied or staged, and their removal is not staged yet. */
export interface Removals {
  /** Removes a message that a search has found. This never needs the disk. */
  removeFound(found: FoundMsg, reason: RemovalReason): void;
  /** `none`: there is no such message. */
  remove(sequence: number, reason: RemovalReason, erase: boolean): SearchResult;
  /** Stages the removal of all messages as one change, and resolves with their number. Undefined: it takes a search. */
  removeAll(): Promise<number> | undefined;
  /**
   * Removes as much of the goal as it can without looking at each message, and returns the number. `firstKept` gives a sequence
   * that must stay after all, with the later ones.
   */
  cutFront?(goal: FrontGoal, reason: RemovalReason, firstKept: () => number): Steps<number>;
  /** Called after each message that a purge with a filter removes. Returns what to wait for if the disk is full. */
  afterPurged?(): Promise<void> | undefined;
  /** Raises the last sequence. */
  skip(through: number): void;
  /** A removal that was asked for will not happen, because a commit or a read has failed. */
  onNotRemoved(sequence: number, reason: RemovalReason): void;
  /** Limits cannot read the messages that they have to remove. They try again with the next message. */
  onLimitsStalled(error: Error): void;
}
