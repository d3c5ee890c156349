/**
 * Hot: the staged changes by subject. Changes are indexed when somebody asks, so a stream without limits or expectations
 * per subject pays nothing. Budget: one small object for each subject in a batch.
 */
import { Renewal } from '../../base/renewal.ts';
import type { StagedChange, StagedQueue } from './staged-queue.ts';

export interface StagedSubject {
  /** Staged messages less staged removals. */
  added: number;
  /** The number of its changes that are in the queue. */
  changes: number;
  /**
   * The queue numbers at the ends of the list of its messages, which are linked by `earlier` and `later`. The list is empty if
   * `first` is above `last`. A search takes messages off the ends whose removal is staged.
   */
  first: number;
  last: number;
  /** All its messages below this sequence are removed or about to be. */
  floor: number;
}

const never = Number.POSITIVE_INFINITY;

export class StagedSubjects {
  private readonly queue: StagedQueue;
  private bySubject = new Map<string, StagedSubject>();
  private readonly renewal = new Renewal();
  /** The changes with numbers from `from` on and below `to` are indexed. */
  private from = 0;
  private to = 0;

  constructor(queue: StagedQueue) {
    this.queue = queue;
  }

  /** Undefined: nothing is staged for it. */
  of(subject: string): StagedSubject | undefined {
    const { head, tail } = this.queue;
    for (this.to = Math.max(this.to, head); this.to < tail; this.to++) this.add(this.to);
    return this.bySubject.get(subject);
  }

  private add(number: number): void {
    const { slots, mask } = this.queue;
    const change = slots[number & mask]!;
    if (change.kind !== 'message' && change.kind !== 'remove') return;
    let one = this.bySubject.get(change.subject);
    if (one === undefined) {
      one = { added: 0, changes: 0, first: never, last: -1, floor: 0 };
      this.bySubject.set(change.subject, one);
    }
    change.ofSubject = one;
    one.changes++;
    one.added += change.kind === 'message' ? 1 : -1;
    if (change.kind !== 'message') return;
    change.earlier = one.last;
    change.later = never;
    if (one.first > one.last) one.first = number;
    else slots[one.last & mask]!.later = number;
    one.last = number;
  }

  /** The first change of the queue, which is indexed, is about to be applied. */
  onLeaving(change: StagedChange, one: StagedSubject): void {
    const { head } = this.queue;
    if (head < this.from) return;
    one.added -= change.kind === 'message' ? 1 : -1;
    if (one.first === head) one.first = change.later;
    if (--one.changes > 0) return;
    this.bySubject.delete(change.subject);
    if (this.renewal.isDue(this.bySubject.size)) this.bySubject = new Map(this.bySubject);
  }

  /** Forgets all changes that are staged so far. */
  clear(): void {
    this.bySubject.clear();
    this.from = this.to = this.queue.tail;
  }
}
