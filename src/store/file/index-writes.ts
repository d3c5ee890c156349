/** Limits how many stores of a server write their index.db at once. After a message for each of thousands of streams, all are due. */
import { perOwner } from '../../base/per-owner.ts';
import type { Scheduler } from '../../platform/clock.ts';

export const indexWritesMax = 8;

export class IndexWrites {
  private running = 0;
  private readonly waiting = new Set<() => void>();

  get isFull(): boolean {
    return this.running >= indexWritesMax;
  }

  /** Calls `retry` once, when a write has ended and those who asked earlier have had their turn. */
  ask(retry: () => void): void {
    this.waiting.add(retry);
  }

  withdraw(retry: () => void): void {
    this.waiting.delete(retry);
  }

  async run(write: () => Promise<void>): Promise<void> {
    this.running++;
    try {
      await write();
    } finally {
      this.running--;
      const [next] = this.waiting;
      if (next !== undefined && this.waiting.delete(next)) next();
    }
  }
}

export const indexWrites = perOwner((_: Scheduler) => new IndexWrites());
