import type { Timer, Timers } from '../../platform/clock.ts';

/** 400 syncs a second. Several go together, because they then share the way to another thread. */
const step = { syncs: 4, ms: 10 } as const;

/**
 * Spreads the syncs of one checkpoint over time. Thousands in a row would take the disk and a core from the journal's
 * syncs, for which clients wait.
 */
export class SyncPace {
  private readonly timers: Timers;
  private readonly waiting: (() => void)[] = [];
  private timer: Timer | undefined;
  private isHurried = false;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Resolves when the next sync may begin. */
  turn(): Promise<void> | undefined {
    if (this.isHurried) return undefined;
    this.timer ??= this.timers.after(step.ms, () => this.release(step.syncs));
    return new Promise((resolve) => this.waiting.push(resolve));
  }

  /** Something waits for the checkpoint, so its remaining syncs have no pauses. */
  hurry(): void {
    this.isHurried = true;
    this.timer?.clear();
    this.release(Infinity);
  }

  private release(count: number): void {
    for (const resolve of this.waiting.splice(0, count)) resolve();
    this.timer =
      this.waiting.length > 0
        ? this.timers.after(step.ms, () => this.release(step.syncs))
        : undefined;
  }
}
