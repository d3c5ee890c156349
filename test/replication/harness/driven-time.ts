import type { Timer } from '../../../src/platform/clock.ts';
import type { SimTime } from '../../../src/platform/sim/sim-time.ts';
import type { ClusterTime } from './js-client.ts';

const waitMsMax = 3_600_000;

/** Simulated time that passes while anybody waits, so that tests await as they would on real servers, several at once. */
export class DrivenTime implements ClusterTime {
  private readonly time: SimTime;
  private readonly waiting = new Set<(error: unknown) => void>();
  private isRunning = false;
  private untilMs = 0;
  /** What a callback threw. It would have ended a server, and ends the simulation. */
  private failure: Error | undefined;

  constructor(time: SimTime) {
    this.time = time;
    time.settleByTurns();
  }

  nowMs(): number {
    return this.time.monotonicMs();
  }

  after(delayMs: number, callback: () => void): Timer {
    return this.time.after(delayMs, callback);
  }

  drive<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.waiting.add(reject);
      this.untilMs = this.nowMs() + waitMsMax;
      promise.finally(() => this.waiting.delete(reject)).then(resolve, reject);
      if (!this.isRunning) void this.run();
    });
  }

  /** Everybody who waits, now or later, is rejected. */
  fail(error: Error): void {
    this.failure ??= error;
  }

  private async run(): Promise<void> {
    this.isRunning = true;
    try {
      // Only a tick that a microtask asks for comes after all of them.
      await Promise.resolve();
      for (await this.time.settle(); this.waiting.size > 0; await this.time.settle()) {
        if (this.failure !== undefined) throw this.failure;
        if (!this.time.turn(this.untilMs)) throw new Error('nothing settles a promise in an hour');
      }
    } catch (error) {
      this.fail(error as Error);
      for (const reject of this.waiting) reject(error);
      this.waiting.clear();
    }
    this.isRunning = false;
  }
}
