/**
 * Hot: decides which messages max_msgs, max_bytes and max_msgs_per_subject remove, and which ones `discard: new` refuses.
 * Budget: no allocation while the oldest message is known without the disk.
 *
 * The limits are enforced for one message after the other. When that lags behind, the messages whose turn has not come are
 * _ahead_, and do not count yet. So the result is the same as if nothing had ever had to wait.
 */
import type { Turns } from '../../platform/work-turns.ts';
import type { FilterSet } from '../filter-set.ts';
import { storeSizes } from '../sizes.ts';
import type { StoreConfig, StoreRefusal } from '../stream-store.ts';
import { type Steps, untilDone } from './change-line.ts';
import type { Scan } from './scan.ts';
import type { StagedStream } from './staged-stream.ts';
import type { FrontGoal } from './store-backend.ts';

export interface LimitsHost {
  readonly all: FilterSet;
  readonly turns: Turns;
  readonly scan: Scan;
  /** As `Removals.cutFront`. */
  cutFront(goal: FrontGoal): Steps<number>;
  /** Stages the removal of the message that was found. Returns what to wait for before the next one, if anything. */
  removeFound(): Promise<unknown> | undefined;
}

export function hasLimits({ maxMsgs, maxBytes, maxMsgsPerSubject, discard }: StoreConfig): boolean {
  return maxMsgsPerSubject > 0 || (discard === 'old' && (maxMsgs > 0 || maxBytes > 0));
}

export class Limits {
  config: StoreConfig;
  /** A new message may push out others. */
  areSet: boolean;
  private readonly stream: StagedStream;
  private readonly host: LimitsHost;
  aheadMsgs = 0;
  private aheadBytes = 0;
  private readonly aheadBySubject = new Map<string, number>();
  /** Where the search for the oldest message of a subject continues after a load. */
  private search: { readonly subject: string; readonly from: number } | undefined = undefined;

  constructor(config: StoreConfig, stream: StagedStream, host: LimitsHost) {
    this.config = config;
    this.stream = stream;
    this.host = host;
    this.areSet = hasLimits(config);
  }

  follow(config: StoreConfig): void {
    this.config = config;
    this.areSet = hasLimits(config);
  }

  // ---- messages that are ahead ----

  /** A message gets ahead (`count` is 1), or its turn has come (-1). */
  countAhead(subject: string, size: number, count: 1 | -1): void {
    this.aheadMsgs += count;
    this.aheadBytes += count * size;
    const ofSubject = (this.aheadBySubject.get(subject) ?? 0) + count;
    if (ofSubject === 0) this.aheadBySubject.delete(subject);
    else this.aheadBySubject.set(subject, ofSubject);
  }

  get aheadSubjects(): number {
    return this.aheadBySubject.size;
  }

  /** No message is ahead any more. */
  clearAhead(): void {
    this.aheadMsgs = 0;
    this.aheadBytes = 0;
    this.aheadBySubject.clear();
    this.search = undefined;
  }

  private aheadOf(subject: string): number {
    return this.aheadMsgs === 0 ? 0 : (this.aheadBySubject.get(subject) ?? 0);
  }

  // ---- enforcing ----

  /** Hot. Removes what a new message pushes out. If it returns a promise, call it again when that has resolved. */
  enforceFor(sequence: number, subject: string): Promise<unknown> | undefined {
    return this.limitSubject(subject, sequence) ?? this.limitStream(sequence + 1);
  }

  /** Removes messages below `end`. */
  private limitSubject(subject: string, end: number): Promise<unknown> | undefined {
    const { stream } = this;
    const max = this.config.maxMsgsPerSubject;
    if (max <= 0) return undefined;
    const entry = stream.entryOf(subject);
    let from = this.search?.subject === subject ? this.search.from : 0;
    this.search = undefined;
    for (let count = stream.countOf(subject, entry) - this.aheadOf(subject); count > max; count--) {
      const result = stream.nextOfSubject(from, end, subject, entry);
      if (result === 'none') break;
      from = stream.found.sequence;
      const waiting = result === 'cold' ? stream.applied.load() : this.host.removeFound();
      if (waiting === undefined) continue;
      this.search = { subject, from };
      return waiting;
    }
    return undefined;
  }

  private limitStream(end: number): Promise<unknown> | undefined {
    const { stream } = this;
    while (this.isAbove) {
      const result = stream.next(0, end, this.host.all);
      if (result === 'none') break;
      stream.goneThrough = stream.found.sequence - 1;
      const waiting = result === 'cold' ? stream.applied.load() : this.host.removeFound();
      if (waiting !== undefined) return waiting;
    }
    return undefined;
  }

  private get isAbove(): boolean {
    const { maxMsgs, maxBytes, discard } = this.config;
    if (discard !== 'old') return false;
    if (maxMsgs > 0 && this.stream.msgs - this.aheadMsgs > maxMsgs) return true;
    return maxBytes > 0 && this.stream.bytes - this.aheadBytes > maxBytes;
  }

  /** Whether max_msgs or max_bytes of `config` may remove a message that has at most so many newer ones. */
  mayPushOut({ maxMsgs, maxBytes, discard }: StoreConfig, newer: number): boolean {
    const { msgs, bytes } = this.stream;
    if (discard !== 'old') return false;
    return (
      (maxMsgs > 0 && msgs > maxMsgs && newer >= maxMsgs) || (maxBytes > 0 && bytes > maxBytes)
    );
  }

  /** Enforces max_msgs and max_bytes among the messages below `end`. */
  *enforceStream(end: number): Steps {
    if (!this.isAbove) return;
    const { stream } = this;
    const { maxMsgs, maxBytes } = this.config;
    const msgs = maxMsgs > 0 ? stream.msgs - this.aheadMsgs - maxMsgs : 0;
    const bytes = maxBytes > 0 ? stream.bytes - this.aheadBytes - maxBytes : 0;
    yield* this.host.cutFront({ end, msgs, bytes });
    yield* untilDone(() => this.limitStream(end));
  }

  /** Enforces max_msgs_per_subject for every subject, among the messages below `end`. */
  *enforceSubjects(end: number): Steps {
    const { stream, host } = this;
    const { applied } = stream;
    const { index } = applied;
    const max = this.config.maxMsgsPerSubject;
    if (max <= 0) return;
    // The index has only the subjects of applied messages.
    if (stream.queue.length > 0) yield stream.act();
    const unlisted: string[] = [];
    for (let row = 0; row < index.rows;) {
      if (row > 0) yield host.turns.next();
      const listed: string[] = [];
      row = index.visitAll(row, host.turns.share, (entry) => {
        if (index.total(entry) <= max) return;
        (applied.isListed(entry) ? listed : unlisted).push(index.subject(entry));
      });
      if (unlisted.length > storeSizes.searchedAboveLimit) return yield* this.limitInOnePass(end);
      yield* this.limitEach(listed, end);
    }
    yield* this.limitEach(unlisted, end);
  }

  private *limitEach(subjects: readonly string[], end: number): Steps {
    for (const subject of subjects) yield* untilDone(() => this.limitSubject(subject, end));
  }

  /** A search for each subject would cost the number of subjects times the number of messages. */
  private *limitInOnePass(end: number): Steps {
    const { stream, host } = this;
    const max = this.config.maxMsgsPerSubject;
    yield* host.scan(0, { end }, ({ subject }) => {
      const isAbove = stream.countOf(subject) - this.aheadOf(subject) > max;
      const waiting = isAbove ? host.removeFound() : undefined;
      return waiting && [waiting];
    });
    yield stream.act();
    yield* stream.applied.listSubjects?.(host.scan) ?? [];
  }

  // ---- refusing ----

  /**
   * Why `discard: new` refuses a message of this size under `config`. It is `cold` if that depends on the size of a message
   * that has to be loaded. `isRollup`: the message removes the others of its subject.
   */
  refusal(
    config: StoreConfig,
    subject: string,
    size: number,
    isRollup: boolean,
  ): StoreRefusal | 'cold' | undefined {
    const { stream } = this;
    const isTooMany = config.maxMsgs > 0 && stream.msgs >= config.maxMsgs;
    const isTooLarge = config.maxBytes > 0 && stream.bytes + size > config.maxBytes;
    const isBySubject = config.discardNewPerSubject && !isRollup;
    // Only then it matters how many messages the subject has.
    if (!isTooMany && !isTooLarge && !isBySubject) return undefined;
    const perSubject = config.maxMsgsPerSubject;
    const isFull = perSubject > 0 && stream.countOf(subject) >= perSubject;
    if (isFull && isBySubject) return 'maxMsgsPerSubject';
    if (isTooMany && !isFull) return 'maxMsgs';
    if (!isTooLarge) return undefined;
    const oldest = isFull ? stream.nextOfSubject(0, Number.POSITIVE_INFINITY, subject) : 'none';
    if (oldest === 'cold') return 'cold';
    return oldest === 'ok' && stream.found.size >= size ? undefined : 'maxBytes';
  }
}
