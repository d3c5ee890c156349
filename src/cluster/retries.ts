/** Schedules connection attempts, until the server stops. The timing is that of nats-server. */

import { nextBackoffMs } from '../platform/backoff.ts';
import type { Timer } from '../platform/clock.ts';
import type { ClusterHost } from './cluster-host.ts';

const delayMaxMs = 30_000;
/** Jitter, so that two servers that closed each other's connection do not collide again. */
const spreadMs = 100;
const redialMs = 1000;

/** How often something was tried. */
export interface Attempt {
  /** There was no connection yet. */
  readonly first: boolean;
  readonly count: number;
  /** The delay until the next attempt. */
  readonly delayMs: number;
}

export class Retries {
  stopped = false;
  private readonly host: ClusterHost;
  private readonly waiting = new Set<Timer>();

  constructor(host: ClusterHost) {
    this.host = host;
  }

  close(): void {
    this.stopped = true;
    for (const timer of this.waiting) timer.clear();
    this.waiting.clear();
  }

  begin(first: boolean): Attempt {
    return { first, count: 1, delayMs: redialMs };
  }

  /** Runs `action` later, unless the server stops before. */
  later(delayMs: number, action: () => void): void {
    const timer = this.host.timers.after(delayMs, () => {
      this.waiting.delete(timer);
      action();
    });
    this.waiting.add(timer);
  }

  /**
   * Reconnects after a connection was lost. A configured peer is dialled after a delay, so that it
   * has time to restart.
   */
  afterLoss(configured: boolean, action: () => void): void {
    this.later(this.host.random.below(spreadMs) + (configured ? redialMs : 0), action);
  }

  /** Schedules the next attempt after one has failed. */
  again(
    { first, count, delayMs }: Attempt,
    backoff: boolean,
    action: (next: Attempt) => void,
  ): void {
    const next = backoff ? nextBackoffMs({ first: redialMs, most: delayMaxMs }, delayMs) : delayMs;
    this.later(delayMs, () => action({ first, count: count + 1, delayMs: next }));
  }

  /** Not every attempt is worth a line of the log. */
  isReported({ first, count }: Attempt): boolean {
    const { connectErrorReports, reconnectErrorReports } = this.host.options;
    return count === 1 || count % (first ? connectErrorReports : reconnectErrorReports) === 0;
  }
}
