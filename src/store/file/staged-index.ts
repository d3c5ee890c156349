/**
 * Finds staged messages by subject and by sequence. A burst of rollups asks once per message, so a search of the queue
 * would take quadratic time. Messages are indexed when somebody asks, so plain publishing pays nothing.
 */
import { type StagedQueue, stagedKinds } from './staged-queue.ts';

export class StagedIndex {
  private readonly queue: StagedQueue;
  private readonly bySubject = new Map<string, number[]>();
  /** To the number of the message in the queue. */
  private readonly bySequence = new Map<number, number>();
  /** The queue is indexed up to this number. */
  private tail = 0;

  constructor(queue: StagedQueue) {
    this.queue = queue;
  }

  /** The slot of the queue that has the message; -1: it is not staged. */
  slotOf(sequence: number): number {
    this.catchUp();
    const number = this.bySequence.get(sequence) ?? -1;
    return number < this.queue.head ? -1 : number & this.queue.mask;
  }

  /** In ascending order. Those that `isGoing` names are left out, and forgotten. */
  sequencesOf(subject: string, isGoing: (sequence: number) => boolean): readonly number[] {
    this.catchUp();
    const staying = this.bySubject
      .get(subject)
      ?.filter((sequence) => this.slotOf(sequence) >= 0 && !isGoing(sequence));
    if (staying !== undefined) this.bySubject.set(subject, staying);
    return staying ?? [];
  }

  /** Frees the memory, after messages have left the queue. */
  clear(): void {
    this.tail = this.queue.head;
    if (this.bySequence.size === 0) return;
    this.bySubject.clear();
    this.bySequence.clear();
  }

  private catchUp(): void {
    const { queue, bySubject } = this;
    for (this.tail = Math.max(this.tail, queue.head); this.tail < queue.tail; this.tail++) {
      const at = this.tail & queue.mask;
      if (queue.kinds[at] !== stagedKinds.message) continue;
      const [subject, sequence] = [queue.subjects[at]!, queue.sequences[at]!];
      this.bySequence.set(sequence, this.tail);
      if (bySubject.has(subject)) bySubject.get(subject)!.push(sequence);
      else bySubject.set(subject, [sequence]);
    }
  }
}
