/**
 * Remembers the last uploaded value of each key whose new value is not uploaded yet. The limit per subject has removed the old value,
 * but a restore should return it rather than lose the key.
 */
import type { OffloadStore, RemovalWatcher } from '../file/offload-store.ts';
import { RangeSet } from '../range-set.ts';
import type { RemovalReason } from '../stream-store.ts';

export class ReplacedValues implements RemovalWatcher {
  /** The messages that the stream has up to this sequence are in an object, or on their way into one. */
  private copiedThrough = 0;
  private readonly bySubject = new Map<string, number>();
  private readonly store: Pick<OffloadStore, 'limitsSubjects' | 'lastOf'>;

  constructor(store: Pick<OffloadStore, 'limitsSubjects' | 'lastOf'>) {
    this.store = store;
  }

  onCopied(through: number): void {
    this.copiedThrough = Math.max(this.copiedThrough, through);
  }

  /** Hot. */
  onRemoving(sequence: number, subject: string, reason: RemovalReason): void {
    if (!this.store.limitsSubjects) return;
    if (reason !== 'limit') this.bySubject.delete(subject);
    else if (sequence <= this.copiedThrough) this.bySubject.set(subject, sequence);
  }

  onCutting(): void {
    this.bySubject.clear();
  }

  /** Returns those that are still needed if the objects end at `uploaded`, and forgets the others. */
  needed(uploaded: number): RangeSet {
    const needed = new RangeSet();
    for (const [subject, sequence] of this.bySubject) {
      if (this.store.lastOf(subject) > uploaded) needed.add(sequence);
      else this.bySubject.delete(subject);
    }
    return needed;
  }
}
