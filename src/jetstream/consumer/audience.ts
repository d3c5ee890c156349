/**
 * Hot: the consumers of a stream that have the same filters. They hear of the same messages.
 *
 * While the store applies a commit, an audience only collects the sequences. Each consumer hears of them all in one call, before
 * any other code runs.
 */

import type { Subscription } from '../../subject/subscription.ts';
import type { Consumer } from './consumer.ts';

/** Why a message is gone. `quiet`: it was purged or acknowledged. `limits`: those of the whole stream took it. */
export const losses = { quiet: 0, limits: 1, other: 2 } as const;
export type Loss = (typeof losses)[keyof typeof losses];

export class Audience {
  readonly filters: readonly string[];
  consumers: Consumer[] = [];
  /** For those of its filters that are in the index. */
  readonly subs: Subscription[] = [];
  /** Consumers that are being made and will join it. */
  expected = 0;
  /** The audiences of the stream that have collected something. */
  private readonly due: Audience[];
  private stored: number[] | undefined = undefined;
  /** By their `Loss`. */
  private removed: (number[] | undefined)[] | undefined = undefined;
  private areRemovedInOrder = true;
  /** The index finds an audience once for each of its filters that matches. */
  private readonly mayRepeat: boolean;
  private lastStored = 0;
  private lastRemoved = 0;

  constructor(filters: readonly string[], due: Audience[]) {
    this.filters = filters;
    this.due = due;
    this.mayRepeat = filters.length > 1;
  }

  onStored(sequence: number): void {
    if (this.mayRepeat && sequence === this.lastStored) return;
    this.lastStored = sequence;
    if ((this.stored ?? this.removed) === undefined) this.due.push(this);
    if (this.stored === undefined) this.stored = [sequence];
    else this.stored.push(sequence);
  }

  /** Outside of a commit, as in a purge, nothing says when the last removal has come. Then the consumers hear of each at once. */
  onRemoved(sequence: number, loss: Loss, isInCommit: boolean): void {
    if (this.mayRepeat && sequence === this.lastRemoved) return;
    if (this.removed !== undefined && sequence < this.lastRemoved) this.areRemovedInOrder = false;
    this.lastRemoved = sequence;
    if (isInCommit) {
      if ((this.stored ?? this.removed) === undefined) this.due.push(this);
      ((this.removed ??= [])[loss] ??= []).push(sequence);
      return;
    }
    for (const consumer of this.consumers)
      consumer.onRemoved(sequence, loss === losses.quiet, loss === losses.limits);
  }

  /** Does one of them still need the message? */
  needs(sequence: number): boolean {
    for (const consumer of this.consumers) if (consumer.committed.needs(sequence)) return true;
    return false;
  }

  /** Passes on what was collected. A message is stored before it is removed, so this order is right for each of them. */
  notify(): void {
    const { consumers, stored, removed, areRemovedInOrder } = this;
    this.stored = undefined;
    this.removed = undefined;
    this.areRemovedInOrder = true;
    if (stored !== undefined) for (const consumer of consumers) consumer.onStored(stored);
    for (let loss = 0; loss < (removed?.length ?? 0); loss++) {
      const gone = removed![loss];
      if (gone === undefined) continue;
      const sequences = areRemovedInOrder ? gone : [...new Float64Array(gone).sort()];
      for (const consumer of consumers)
        consumer.onManyRemoved(sequences, loss === losses.quiet, loss === losses.limits);
    }
  }
}
