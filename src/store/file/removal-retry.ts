/** Decides when removals are tried again that the disk has interrupted. The pauses grow as long as it keeps failing. */
import { type Backoff, nextBackoffMs } from '../../platform/backoff.ts';
import type { Timer } from '../../platform/clock.ts';
import type { StoreCore } from './store-core.ts';

const pausesMs: Backoff = { first: 1000, most: 60_000 };

export class RemovalRetry {
  private readonly core: StoreCore;
  private readonly retry: () => void;
  private timer: Timer | undefined = undefined;
  private pauseMs = 0;
  private triedMs = Number.NEGATIVE_INFINITY;

  constructor(core: StoreCore, retry: () => void) {
    this.core = core;
    this.retry = retry;
  }

  ask(): void {
    if (this.timer !== undefined || this.core.isClosing) return;
    const { clock, timers } = this.core.parts;
    const keepsFailing = clock.monotonicMs() - this.triedMs < pausesMs.most;
    this.pauseMs = nextBackoffMs(pausesMs, keepsFailing ? this.pauseMs : 0);
    this.timer = timers.after(this.pauseMs, () => {
      this.timer = undefined;
      this.triedMs = clock.monotonicMs();
      this.retry();
    });
  }

  /** The next failure begins with a short pause again. */
  onSuccess(): void {
    this.triedMs = Number.NEGATIVE_INFINITY;
  }

  stop(): void {
    this.timer?.clear();
  }
}
