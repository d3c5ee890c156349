/**
 * Hot: the stream as it will be when everything that is staged has been applied. Limits, purges and the checks of new
 * messages decide on this view, so their result does not depend on where a commit batch ends.
 *
 * It is made of the applied messages and the queue of staged changes. A message is _going_ if its removal is staged.
 * Every removal is staged, also one by a limit, so applying a change decides nothing.
 */
import { Renewal } from '../../base/renewal.ts';
import type { FilterSet } from '../filter-set.ts';
import type { RemovalReason } from '../stream-store.ts';
import { reasonCode, StagedQueue, stagedKinds } from './staged-queue.ts';
import { type StagedSubject, StagedSubjects } from './staged-subjects.ts';
import type { AppliedMessages, FoundMsg, SearchResult } from './store-backend.ts';

export class StagedStream<Place = unknown> {
  readonly queue = new StagedQueue<Place>();
  readonly applied: AppliedMessages;
  readonly found: FoundMsg;
  /** Every message through this sequence is removed or going. Removals from the front need no entry in `removing`. */
  goneThrough = 0;
  /** The number of staged purges of everything. While there is one, the applied messages do not count. */
  private wholePurges = 0;
  private removing = new Set<number>();
  private readonly renewal = new Renewal();
  private readonly subjects = new StagedSubjects(this.queue);
  /** How much the queue adds to the applied counts. */
  private addedMsgs = 0;
  private addedBytes = 0;
  private readonly enlist: () => void;

  constructor(applied: AppliedMessages, enlist: () => void) {
    this.applied = applied;
    this.found = applied.found;
    this.enlist = enlist;
  }

  get msgs(): number {
    return this.applied.msgs + this.addedMsgs;
  }

  get bytes(): number {
    return this.applied.bytes + this.addedBytes;
  }

  // ---- staging ----

  /** Returns the slot, in which the store notes the rest. `isApart` as in NewMsg. */
  pushMessage(
    sequence: number,
    subject: string,
    size: number,
    place: Place | undefined,
    isApart: boolean,
  ): number {
    const { queue } = this;
    const { together } = queue;
    const slot = queue.push(stagedKinds.message, sequence, place);
    if (isApart) queue.together = together;
    queue.sizes[slot] = size;
    queue.subjects[slot] = subject;
    this.addedMsgs++;
    this.addedBytes += size;
    this.enlist();
    return slot;
  }

  pushSkip(through: number, timeHi: number, timeLo: number, place: Place | undefined): void {
    const slot = this.queue.push(stagedKinds.skip, through, place);
    this.queue.his[slot] = timeHi;
    this.queue.los[slot] = timeLo;
    this.enlist();
  }

  /** `place` is where the tombstone of the removal is written. */
  pushRemoval(msg: FoundMsg, reason: RemovalReason, flags: number, place: Place | undefined): void {
    const { queue } = this;
    const { together } = queue;
    const slot = queue.push(stagedKinds.remove, msg.sequence, place);
    // A batch ends only before a message, so what a limit removes stays with the message that caused it.
    if (reason === 'limit' && place === undefined) queue.together = together;
    queue.sizes[slot] = msg.size;
    queue.subjects[slot] = msg.subject;
    queue.reasons[slot] = reasonCode(reason);
    queue.flags[slot] = flags;
    this.addedMsgs--;
    this.addedBytes -= msg.size;
    if (msg.sequence === this.goneThrough + 1) this.goneThrough++;
    else this.removing.add(msg.sequence);
    this.enlist();
  }

  /** Runs something in its place among the changes, and resolves then. Rejects if the commit fails. */
  act(run?: () => void): Promise<void> {
    return new Promise((resolve, fail) => {
      const slot = this.queue.push(stagedKinds.action, 0, undefined);
      const done = (): void => {
        run?.();
        resolve();
      };
      this.queue.actions[slot] = { run: done, fail };
      this.enlist();
    });
  }

  /** All messages go, the last of which is `through`. `run` removes the applied ones. Resolves with their number. */
  async purgeAll(through: number, run: () => void): Promise<number> {
    const { applied } = this;
    this.goneThrough = through;
    this.wholePurges++;
    this.subjects.clear();
    this.addedMsgs = -applied.msgs;
    this.addedBytes = -applied.bytes;
    let purged = 0;
    await this.act(() => {
      purged = applied.msgs;
      this.addedMsgs += purged;
      this.addedBytes += applied.bytes;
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

  /** Hot. The first change of the queue, in slot `at`, is about to be applied. */
  onLeaving(at: number): void {
    const { queue } = this;
    const kind = queue.kinds[at];
    if (kind !== stagedKinds.message && kind !== stagedKinds.remove) return;
    const added = kind === stagedKinds.message ? 1 : -1;
    this.addedMsgs -= added;
    this.addedBytes -= added * queue.sizes[at]!;
    this.subjects.onLeaving(added);
    if (added > 0 || this.removing.size === 0) return;
    this.removing.delete(queue.sequences[at]!);
    if (this.renewal.isDue(this.removing.size)) this.removing = new Set(this.removing);
  }

  /** Nothing that is staged will be applied. */
  drop(error: Error): void {
    const failing = this.queue.actions.filter((action) => action !== undefined);
    this.queue.clear();
    this.subjects.clear();
    this.removing.clear();
    this.goneThrough = 0;
    this.wholePurges = 0;
    this.addedMsgs = 0;
    this.addedBytes = 0;
    for (const action of failing) action.fail(error);
  }

  // ---- questions ----

  isGoing(sequence: number): boolean {
    return sequence <= this.goneThrough || (this.removing.size > 0 && this.removing.has(sequence));
  }

  has(sequence: number): boolean {
    if (this.isGoing(sequence)) return false;
    const { applied, queue } = this;
    return sequence <= applied.lastSequence ? applied.has(sequence) : queue.slotOf(sequence) >= 0;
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
    for (; at < end && at <= applied.lastSequence; at = found.sequence + 1) {
      const result = applied.next(at, set);
      if (result === 'none') break;
      if (found.sequence >= end) return 'none';
      if (result === 'cold' || !this.isGoing(found.sequence)) return result;
    }
    for (let number = queue.numberFrom(at); number < queue.tail; number++) {
      const slot = number & queue.mask;
      if (queue.kinds[slot] !== stagedKinds.message) continue;
      if (queue.sequences[slot]! >= end) break;
      if (this.isMatch(slot, set)) return this.findStaged(slot);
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
    for (; entry >= 0 && at < end && at <= applied.lastSequence; at = found.sequence + 1) {
      const result = applied.nextOfSubject(at, subject, entry);
      if (result === 'none') break;
      if (staged !== undefined) staged.floor = found.sequence;
      if (found.sequence >= end) return 'none';
      if (result === 'cold' || !this.isGoing(found.sequence)) return result;
    }
    return staged === undefined ? 'none' : this.firstStaged(staged, end);
  }

  private firstStaged(staged: StagedSubject, end: number): SearchResult {
    const { queue } = this;
    for (; staged.start < staged.numbers.length; staged.dropFirst()) {
      const slot = staged.numbers[staged.start]! & queue.mask;
      const sequence = queue.sequences[slot]!;
      if (sequence >= end) break;
      staged.floor = sequence;
      if (!this.isGoing(sequence)) return this.findStaged(slot);
    }
    return 'none';
  }

  /** Sets `found` to the message in a slot of the queue. */
  findStaged(slot: number): 'ok' {
    const { sequences, subjects, sizes, his, los } = this.queue;
    return this.found.set(sequences[slot]!, subjects[slot]!, sizes[slot]!, his[slot]!, los[slot]!);
  }

  private isMatch(slot: number, set: FilterSet): boolean {
    const { sequences, subjects } = this.queue;
    return !this.isGoing(sequences[slot]!) && set.matchesText(subjects[slot]!);
  }

  /** The sequence of a subject's last message; 0 if it has none; undefined if that needs the disk. */
  lastOfSubject(subject: string): number | undefined {
    const { applied, queue } = this;
    const staged = this.subjects.of(subject);
    for (; staged !== undefined && staged.numbers.length > staged.start; staged.numbers.pop()) {
      const sequence = queue.sequences[staged.numbers.at(-1)! & queue.mask]!;
      if (!this.isGoing(sequence)) return sequence;
    }
    const entry = this.entryOf(subject);
    if (entry < 0 || this.countOf(subject, entry) === 0) return 0;
    let last = applied.lastOfSubject(applied.lastSequence, subject, entry);
    while (last !== undefined && last > 0 && this.isGoing(last)) {
      last = last <= this.goneThrough ? 0 : applied.lastOfSubject(last - 1, subject, entry);
    }
    return last;
  }

  /** The same for a filter. It is also undefined while the removal of the last match is staged. */
  lastMatch(set: FilterSet): number | undefined {
    const { queue } = this;
    for (let number = queue.tail - 1; number >= queue.head; number--) {
      const slot = number & queue.mask;
      const isMessage = queue.kinds[slot] === stagedKinds.message;
      if (isMessage && this.isMatch(slot, set)) return queue.sequences[slot]!;
    }
    if (this.wholePurges > 0) return 0;
    const last = this.applied.lastMatch(set);
    return last !== undefined && last > 0 && this.isGoing(last) ? undefined : last;
  }
}
