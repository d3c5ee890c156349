/** Lets one loop sleep until somebody has something for it. */
import type { Timers } from '../../../platform/clock.ts';

export class Wakeup {
  wake = (): void => {};
  private readonly timers: Timers;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** False: nobody called `wake` for so long. */
  within(ms: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = this.timers.after(ms, () => resolve(false));
      this.wake = () => {
        timer.clear();
        resolve(true);
      };
    });
  }
}
