/**
 * Snapshots that are due by the clock, one after the other. Each writes and removes files, and after a start or a
 * failover thousands of groups are due in the same moment.
 */
import type { Timer, Timers } from '../../../platform/clock.ts';

const apartMs = 40;

export class SnapshotTurns {
  private readonly timers: Timers;
  private readonly waiting = new Set<() => void>();
  private rest: Timer | undefined;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  ask(take: () => void): void {
    this.waiting.add(take);
    if (this.rest === undefined) this.next();
  }

  withdraw(take: () => void): void {
    this.waiting.delete(take);
  }

  private next(): void {
    const [take] = this.waiting;
    this.rest = take && this.timers.after(apartMs, () => this.next());
    if (take === undefined) return;
    this.waiting.delete(take);
    take();
  }

  close(): void {
    this.waiting.clear();
    this.rest?.clear();
  }
}
