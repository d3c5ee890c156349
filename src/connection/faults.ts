/**
 * An exception while one connection is served ends that connection, not the process. This is where all of them arrive: it logs
 * them within a bound, and puts right what the connections share.
 *
 * Two kinds are thrown on, and end the process as any uncaught error does. A broken invariant says that data is not what it must
 * be, and serving on could store that. And where the platform does not contain faults, every one is thrown on: the simulator,
 * the fuzzers and the tests must fail on it.
 */
import { InvariantError } from '../base/invariant.ts';
import type { Clock } from '../platform/clock.ts';
import type { Logger } from '../platform/logger.ts';

export interface FaultParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly containsFaults: boolean;
  /** Ends a delivery that an exception has cut short. It is called only when none is running. */
  recover(): void;
}

/** A peer that has found a way to cause one can repeat it at will. */
export const faultLogLimits = { perMinute: 10, lines: 12, lineLength: 300 } as const;
const minuteMs = 60_000;

export class Faults {
  private readonly parts: FaultParts;
  private minuteStartMs = Number.NEGATIVE_INFINITY;
  private loggedInMinute = 0;
  private unlogged = 0;

  constructor(parts: FaultParts) {
    this.parts = parts;
  }

  /** For an exception that has come up to the event loop. `label` names the connection, which the caller closes. */
  contain(error: unknown, label: string): void {
    this.report(error, label);
    this.recover();
  }

  /** For one that is caught further down, where a delivery to others may be running. `then` is called once that has ended. */
  containLater(error: unknown, label: string, then?: () => void): void {
    this.report(error, label);
    void Promise.resolve().then(() => {
      this.recover();
      then?.();
    });
  }

  /** What was put off until the end of the delivery runs now, and may throw in its turn. */
  private recover(): void {
    try {
      this.parts.recover();
    } catch (error) {
      this.containLater(error, 'After a delivery');
    }
  }

  private report(error: unknown, label: string): void {
    const { containsFaults, logger } = this.parts;
    if (!containsFaults || error instanceof InvariantError) throw error;
    if (!this.mayLog()) return;
    const more = this.unlogged === 0 ? '' : ` (${this.unlogged} earlier errors were not logged)`;
    this.unlogged = 0;
    const [first = '', ...rest] = linesOf(error);
    logger.error(`${label} - Internal error, closing the connection${more}: ${first}`);
    for (const line of rest) logger.error(line);
  }

  private mayLog(): boolean {
    const nowMs = this.parts.clock.monotonicMs();
    if (nowMs - this.minuteStartMs >= minuteMs) {
      this.minuteStartMs = nowMs;
      this.loggedInMinute = 0;
    }
    if (this.loggedInMinute++ < faultLogLimits.perMinute) return true;
    this.unlogged++;
    return false;
  }
}

/** The message may quote what a peer has sent, so it stays on one line, without control characters. */
function linesOf(error: unknown): string[] {
  const stack = error instanceof Error ? (error.stack ?? '') : '';
  const frames = stack
    .slice(String(error).length)
    .split('\n')
    .filter((line) => line.startsWith('    at '));
  return [String(error), ...frames]
    .slice(0, faultLogLimits.lines)
    .map((line) => line.slice(0, faultLogLimits.lineLength).replace(/\p{Cc}/gu, ' '));
}
