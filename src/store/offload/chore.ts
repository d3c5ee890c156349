/** Background work that runs when it is woken, and again after a failure. */
import { errorText } from '../../base/error-text.ts';
import { type Backoff, nextBackoffMs } from '../../platform/backoff.ts';
import type { Timer, Timers } from '../../platform/clock.ts';
import { storeSizes } from '../sizes.ts';

const retries: Backoff = { first: 200, most: 10_000 };

/** Resolves with the milliseconds after which it wants to run again, or with Infinity. */
type Work = () => Promise<number>;

interface ChoreContext {
  readonly host: { readonly timers: Timers };
  readonly owner: { warn(text: string): void };
  readonly signal: AbortSignal;
}

export class Chore {
  /** Why the last run has failed. */
  error: string | undefined;
  private readonly context: ChoreContext;
  private readonly name: string;
  private readonly work: Work;
  private timer: Timer | undefined;
  private running: Promise<void> | undefined;
  private isWoken = false;
  private retryMs = 0;

  constructor(context: ChoreContext, name: string, work: Work) {
    this.context = context;
    this.name = name;
    this.work = work;
  }

  /** Hot. It does not shorten the pause after a failure. */
  wake(): void {
    if (this.isWoken) return;
    this.isWoken = true;
    if (this.running === undefined && this.error === undefined)
      this.runAfter(storeSizes.offloadDelayMs);
  }

  /** Runs it soon, also after a failure, whose cause may be gone. */
  hurry(): void {
    this.retryMs = 0;
    this.isWoken = true;
    if (this.running === undefined) this.runAfter(storeSizes.offloadDelayMs);
  }

  private runAfter(ms: number): void {
    const { host, signal } = this.context;
    this.timer?.clear();
    if (signal.aborted || ms === Number.POSITIVE_INFINITY) return;
    this.timer = host.timers.after(Math.ceil(ms), () => {
      this.isWoken = false;
      this.running = this.work().then(this.onDone, this.onFailed);
    });
  }

  private readonly onDone = (nextMs: number): void => {
    this.running = undefined;
    this.error = undefined;
    this.retryMs = 0;
    this.runAfter(this.isWoken ? Math.min(nextMs, storeSizes.offloadDelayMs) : nextMs);
  };

  private readonly onFailed = (error: unknown): void => {
    const { owner, signal } = this.context;
    this.running = undefined;
    if (signal.aborted) return;
    this.error = `${this.name} fails: ${errorText(error)}`;
    owner.warn(this.error);
    this.retryMs = nextBackoffMs(retries, this.retryMs);
    this.runAfter(this.retryMs);
  };

  /** Call it after the signal was aborted. */
  async stop(): Promise<void> {
    this.timer?.clear();
    await this.running;
  }
}
