/**
 * Hot: the staged changes by subject. Changes are indexed when somebody asks, so a stream without limits or expectations
 * per subject pays nothing. Budget: one small object for each subject in a batch.
 */
import { Renewal } from '../../base/renewal.ts';
import { type StagedQueue, stagedKinds } from './staged-queue.ts';

export class StagedSubject {
  readonly subject: string;
  /** Staged messages less staged removals. */
  added = 0;
  /** The number of its changes that are in the queue. */
  changes = 0;
  /** The queue numbers of its messages, from index `start` on. Some may be applied by now, or about to be removed. */
  numbers: number[] = [];
  start = 0;
  /** All its messages below this sequence are removed or about to be. */
  floor = 0;

  constructor(subject: string) {
    this.subject = subject;
  }

  /** Forgets the message at `start`. */
  dropFirst(): void {
    if (++this.start < 64 || this.start * 2 < this.numbers.length) return;
    this.numbers = this.numbers.slice(this.start);
    this.start = 0;
  }
}

export class StagedSubjects {
  private readonly queue: StagedQueue;
  private bySubject = new Map<string, StagedSubject>();
  private readonly renewal = new Renewal();
  /** The subject that was used last. A removal by a limit follows the message of the same subject. */
  private recent: StagedSubject | undefined = undefined;
  /** The changes with numbers from `from` on and below `to` are indexed. */
  private from = 0;
  private to = 0;

  constructor(queue: StagedQueue) {
    this.queue = queue;
  }

  /** Undefined: nothing is staged for it. */
  of(subject: string): StagedSubject | undefined {
    if (this.to < this.queue.tail) this.catchUp();
    return this.find(subject);
  }

  private find(subject: string): StagedSubject | undefined {
    if (this.recent?.subject !== subject) this.recent = this.bySubject.get(subject);
    return this.recent;
  }

  private catchUp(): void {
    const { queue } = this;
    if (this.to <= queue.head) {
      this.from = queue.head;
      this.to = queue.head;
    }
    for (; this.to < queue.tail; this.to++) {
      const at = this.to & queue.mask;
      const kind = queue.kinds[at];
      if (kind !== stagedKinds.message && kind !== stagedKinds.remove) continue;
      const one = this.find(queue.subjects[at]!) ?? this.add(queue.subjects[at]!);
      one.changes++;
      one.added += kind === stagedKinds.message ? 1 : -1;
      if (kind === stagedKinds.message) one.numbers.push(this.to);
    }
  }

  private add(subject: string): StagedSubject {
    this.recent = new StagedSubject(subject);
    this.bySubject.set(subject, this.recent);
    return this.recent;
  }

  /** The first change of the queue, a message (`added` is 1) or a removal (-1), is about to be applied. */
  onLeaving(added: number): void {
    const { head, mask, subjects } = this.queue;
    if (head >= this.to || head < this.from) return;
    const one = this.find(subjects[head & mask]!)!;
    one.added -= added;
    if (one.numbers[one.start] === head) one.dropFirst();
    if (--one.changes > 0) return;
    this.bySubject.delete(one.subject);
    if (this.renewal.isDue(this.bySubject.size)) this.bySubject = new Map(this.bySubject);
    this.recent = undefined;
  }

  /** Forgets all changes that are staged so far. */
  clear(): void {
    this.bySubject.clear();
    this.recent = undefined;
    this.from = this.queue.tail;
    this.to = this.queue.tail;
  }
}
