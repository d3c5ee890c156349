/**
 * Hot: the stream as it will be when everything that is staged has been applied. Limits, purges and the checks of new
 * messages decide on this view, so their result does not depend on where a commit batch ends.
 *
 * It is made of the applied messages and the queue of staged changes. A message is _going_ if its removal is staged.
 * Every removal is staged, also one by a limit, so applying a change decides nothing.
 */
import type { FilterSet } from '../filter-set.ts';
import type { NewMsg, RemovalReason, StoreListener } from '../stream-store.ts';
import { type StagedChange, StagedQueue } from './staged-queue.ts';
import { StagedSubjects } from './staged-subjects.ts';
import type { AppliedMessages, ChangeApplier, FoundMsg, SearchResult } from './store-backend.ts';

export class StagedStream<Place = unknown> {
  readonly queue: StagedQueue<Place>;
  readonly applied: AppliedMessages;
  readonly found: FoundMsg;
  /** Every message through this sequence is removed or going. Removals from the front need no entry in `removing`. */
  goneThrough = 0;
  /** The size of the staged messages and tombstones. */
  stagedBytes = 0;
  /** The number of staged purges of everything. While there is one, the applied messages do not count. */
  private wholePurges = 0;
  /** The other messages that are going, and some that are removed by now. */
  private removing = new Set<number>();
  private readonly subjects: StagedSubjects;
  private readonly counts: AppliedMessages['counts'];
  /** How much the queue adds to the applied counts. */
  private addedMsgs = 0;
  private addedBytes = 0;

  constructor(applied: AppliedMessages, enlist: () => void) {
    this.applied = applied;
    this.found = applied.found;
    this.counts = applied.counts;
    this.queue = new StagedQueue(enlist);
    this.subjects = new StagedSubjects(this.queue);
  }

  get msgs(): number {
    return this.counts.msgs + this.addedMsgs;
  }

  get bytes(): number {
    return this.counts.bytes + this.addedBytes;
  }

  // ---- staging ----

  /** `size` is what the message counts for limits. The store adds the place of its record to the result. */
  pushMessage(msg: NewMsg, sequence: number, size: number): StagedChange<Place> {
    const change = this.queue.push('message', sequence, msg.apart);
    change.subject = msg.subject;
    change.size = size;
    change.timeHi = msg.timeHi;
    change.timeLo = msg.timeLo;
    change.expiresSeconds = msg.expiresSeconds;
    change.scheduleHi = msg.scheduleHi;
    change.scheduleLo = msg.scheduleLo;
    this.addedMsgs++;
    this.addedBytes += size;
    this.stagedBytes += size;
    return change;
  }

  pushSkip(through: number, timeHi: number, timeLo: number): StagedChange<Place> {
    const change = this.queue.push('skip', through);
    change.timeHi = timeHi;
    change.timeLo = timeLo;
    return change;
  }

  pushRemoval({ sequence, subject, size }: FoundMsg, reason: RemovalReason): StagedChange<Place> {
    // A batch ends only before a message, so what a limit removes stays with the message that caused it.
    const change = this.queue.push('remove', sequence, reason === 'limit');
    change.subject = subject;
    change.size = size;
    change.reason = reason;
    change.leavesMarker = change.erases = false;
    this.addedMsgs--;
    this.addedBytes -= size;
    if (sequence === this.goneThrough + 1) this.goneThrough++;
    else this.removing.add(sequence);
    return change;
  }

  /** Runs something in its place among the changes, and resolves then. Rejects if the commit fails. */
  act(run?: () => void): Promise<void> {
    return new Promise((resolve, fail) => {
      const done = (): void => {
        run?.();
        resolve();
      };
      this.queue.push('action', 0).action = { run: done, fail };
    });
  }

  /** All messages go, the last of which is `through`. `run` removes the applied ones. Resolves with their number. */
  async purgeAll(through: number, run: () => void): Promise<number> {
    const { counts } = this;
    this.goneThrough = through;
    this.wholePurges++;
    this.subjects.clear();
    this.addedMsgs = -counts.msgs;
    this.addedBytes = -counts.bytes;
    let purged = 0;
    await this.act(() => {
      purged = counts.msgs;
      this.addedMsgs += purged;
      this.addedBytes += counts.bytes;
      this.wholePurges--;
      run();
    });
    return purged;
  }

  /**
   * The messages through a sequence go, all of which are applied and none of which is going. `run` removes them. Until then
   * `countOf` includes them, so the caller must hold up the line.
   */
  cutFront(through: number, msgs: number, bytes: number, run: () => void): Promise<void> {
    this.goneThrough = through;
    this.addedMsgs -= msgs;
    this.addedBytes -= bytes;
    return this.act(() => {
      this.addedMsgs += msgs;
      this.addedBytes += bytes;
      run();
    });
  }

  // ---- the end of staging ----

  /** Hot. Applies the changes of the batch that was committed, in their order. */
  applyCollected(applier: ChangeApplier<Place>, owner: { readonly listener: StoreListener }): void {
    const { queue } = this;
    owner.listener.onApplying?.(true);
    for (const end = queue.collected; queue.head < end; queue.shift()) {
      const change = queue.slots[queue.head & queue.mask]!;
      if (change.ofSubject !== undefined) this.subjects.onLeaving(change, change.ofSubject);
      this.stagedBytes -= change.kind === 'message' ? change.size : change.recordBytes;
      if (change.kind === 'message') {
        this.addedMsgs--;
        this.addedBytes -= change.size;
        applier.applyMessage(change);
      } else if (change.kind === 'remove') {
        this.addedMsgs++;
        this.addedBytes += change.size;
        applier.applyRemoval(change);
      } else if (change.kind === 'skip') applier.applySkip(change);
      else {
        owner.listener.onApplying?.(false);
        change.action?.run();
        owner.listener.onApplying?.(true);
      }
    }
    owner.listener.onApplying?.(false);
    if (this.removing.size <= 2 * queue.length) return;
    this.removing = new Set();
    for (let number = queue.head; number < queue.tail; number++) {
      const { kind, sequence } = queue.slots[number & queue.mask]!;
      if (kind === 'remove' && sequence > this.goneThrough) this.removing.add(sequence);
    }
  }

  /** Nothing that is staged will be applied. */
  drop(error: Error): void {
    const failing = this.queue.upTo(this.queue.tail).flatMap(({ action }) => action ?? []);
    this.queue.clear();
    this.subjects.clear();
    this.removing.clear();
    this.goneThrough = 0;
    this.wholePurges = this.addedMsgs = this.addedBytes = this.stagedBytes = 0;
    for (const action of failing) action.fail(error);
  }

  // ---- questions ----

  isGoing(sequence: number): boolean {
    return sequence <= this.goneThrough || (this.removing.size > 0 && this.removing.has(sequence));
  }

  has(sequence: number): boolean {
    if (this.isGoing(sequence)) return false;
    const { applied, queue } = this;
    return sequence <= this.counts.lastSequence
      ? applied.has(sequence)
      : queue.messageOf(sequence) !== undefined;
  }

  /** The subject's entry in the index of the applied messages; -1 if none of them counts. */
  entryOf(subject: string): number {
    return this.wholePurges > 0 ? -1 : this.applied.index.findText(subject);
  }

  countOf(subject: string, entry = this.entryOf(subject)): number {
    const stored = entry < 0 ? 0 : this.applied.index.total(entry);
    return stored + (this.subjects.of(subject)?.added ?? 0);
  }

  /** Finds the first message that matches, from `from` on and below `end`. */
  next(from: number, end: number, set: FilterSet): SearchResult {
    const { applied, found, queue } = this;
    let at = Math.max(from, this.goneThrough + 1);
    for (; at < end && at <= this.counts.lastSequence; at = found.sequence + 1) {
      const result = applied.next(at, set);
      if (result === 'none') break;
      if (found.sequence >= end) return 'none';
      if (result === 'cold' || !this.isGoing(found.sequence)) return result;
    }
    for (let number = queue.numberFrom(at); number < queue.tail; number++) {
      const change = queue.at(number);
      if (change.kind !== 'message') continue;
      if (change.sequence >= end) break;
      if (this.isMatch(change, set)) return this.findStaged(change);
    }
    return 'none';
  }

  /** Finds the first message of a subject below `end`. The caller knows that all before `from` are removed or going. */
  nextOfSubject(
    from: number,
    end: number,
    subject: string,
    entry = this.entryOf(subject),
  ): SearchResult {
    const { applied, found } = this;
    const staged = this.subjects.of(subject);
    let at = Math.max(from, this.goneThrough + 1, staged?.floor ?? 0);
    for (; entry >= 0 && at < end && at <= this.counts.lastSequence; at = found.sequence + 1) {
      const result = applied.nextOfSubject(at, subject, entry);
      if (result === 'none') break;
      if (staged !== undefined) staged.floor = found.sequence;
      if (found.sequence >= end) return 'none';
      if (result === 'cold' || !this.isGoing(found.sequence)) return result;
    }
    while (staged !== undefined && staged.first <= staged.last) {
      const change = this.queue.at(staged.first);
      if (change.sequence >= end) break;
      staged.floor = change.sequence;
      if (!this.isGoing(change.sequence)) return this.findStaged(change);
      staged.first = change.later;
    }
    return 'none';
  }

  private findStaged({ sequence, subject, size, timeHi, timeLo }: StagedChange): 'ok' {
    return this.found.set(sequence, subject, size, timeHi, timeLo);
  }

  private isMatch({ kind, sequence, subject }: StagedChange, set: FilterSet): boolean {
    return kind === 'message' && !this.isGoing(sequence) && set.matchesText(subject);
  }

  /** The sequence of a subject's last message; 0 if it has none; undefined if that needs the disk. */
  lastOfSubject(subject: string): number | undefined {
    const { applied } = this;
    const staged = this.subjects.of(subject);
    while (staged !== undefined && staged.first <= staged.last) {
      const change = this.queue.at(staged.last);
      if (!this.isGoing(change.sequence)) return change.sequence;
      staged.last = change.earlier;
    }
    const entry = this.entryOf(subject);
    if (entry < 0) return 0;
    const { total, lastSequence } = applied.index.read(entry);
    if (total + (staged?.added ?? 0) === 0) return 0;
    let last = lastSequence || applied.lastOfSubject(this.counts.lastSequence, subject, entry);
    while (last !== undefined && last > 0 && this.isGoing(last)) {
      last = last <= this.goneThrough ? 0 : applied.lastOfSubject(last - 1, subject, entry);
    }
    return last;
  }

  /** The same for a filter. It is also undefined while the removal of the last match is staged. */
  lastMatch(set: FilterSet): number | undefined {
    const { queue } = this;
    for (let number = queue.tail - 1; number >= queue.head; number--) {
      if (this.isMatch(queue.at(number), set)) return queue.at(number).sequence;
    }
    if (this.wholePurges > 0) return 0;
    const last = this.applied.lastMatch(set);
    return last !== undefined && last > 0 && this.isGoing(last) ? undefined : last;
  }
}
