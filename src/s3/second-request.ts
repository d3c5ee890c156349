/** A service answers a small share of requests very late, and a second request is usually quicker than waiting for the first. */
import type { Timers } from '../platform/clock.ts';
import { BucketError } from './bucket-error.ts';

/** If all requests are slow, more of them would not help. */
const underWayMax = 16;

export class SecondRequests {
  private readonly timers: Pick<Timers, 'after'>;
  private underWay = 0;

  constructor(timers: Pick<Timers, 'after'>) {
    this.timers = timers;
  }

  /** Calls `send` again if it has not ended after `afterMs`. The first result counts, unless it is a failure that may pass. */
  async race<Result>(
    afterMs: number,
    signal: AbortSignal | undefined,
    send: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const both = new AbortController();
    const cancel = (): void => both.abort();
    signal?.addEventListener('abort', cancel);
    if (signal?.aborted) cancel();
    let running = 0;
    let begin!: () => Promise<void>;
    const result = new Promise<Result>((resolve, reject) => {
      begin = () => {
        running++;
        const sent = send(both.signal).finally(() => running--);
        return sent.then(resolve, (error: unknown) => {
          if (running === 0 || !(error instanceof BucketError && error.isTransient)) reject(error);
        });
      };
    });
    const timer = this.timers.after(afterMs, () => {
      if (this.underWay === underWayMax) return;
      this.underWay++;
      void begin().finally(() => this.underWay--);
    });
    void begin();
    try {
      return await result;
    } finally {
      timer.clear();
      signal?.removeEventListener('abort', cancel);
      if (running > 0) cancel();
    }
  }
}
