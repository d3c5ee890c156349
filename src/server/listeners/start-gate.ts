/**
 * Delays the first answers of the monitoring pages until the server accepts clients. Scripts and test suites take an
 * answer as the sign that they can connect. In nats-server only a moment lies between the two; here JetStream starts
 * in between. The delay is limited, so that a long recovery can be watched.
 */
import type { Timer, Timers } from '../../platform/clock.ts';

/** Together a second; on a machine that is busy with others longer, like the start. */
const waits = 10;
const waitMs = 100;

export class StartGate {
  /** Resolves when monitoring may answer. */
  readonly opened: Promise<void>;
  private readonly resolve: () => void;
  private timer: Timer | undefined;

  constructor() {
    ({ promise: this.opened, resolve: this.resolve } = Promise.withResolvers());
  }

  openSoon(timers: Timers): void {
    let left = waits;
    const wait = (): void => {
      if (left-- === 0) this.resolve();
      else this.timer = timers.after(waitMs, wait);
    };
    wait();
  }

  open(): void {
    this.timer?.clear();
    this.resolve();
  }
}
