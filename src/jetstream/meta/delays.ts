/** Waiting that ends with the cluster, so that no timer keeps a stopped server. */
import type { Timers } from '../../platform/clock.ts';

export class Delays {
  private readonly timers: Timers;
  private readonly waiting = new Set<() => void>();
  private isStopped = false;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Resolves after so long, or when `sooner` does, which must not reject. False: the cluster has stopped. */
  wait(ms: number, sooner?: Promise<unknown>): Promise<boolean> {
    if (this.isStopped) return Promise.resolve(false);
    return new Promise((resolve) => {
      const end = (): void => {
        timer.clear();
        this.waiting.delete(end);
        resolve(!this.isStopped);
      };
      const timer = this.timers.after(ms, end);
      this.waiting.add(end);
      void sooner?.then(end);
    });
  }

  stop(): void {
    this.isStopped = true;
    for (const end of this.waiting) end();
  }
}
