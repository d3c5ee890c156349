/** Says which members get no further. Thousands may be stuck for one reason, so few are named and the rest is counted. */
import type { Clock } from '../../../platform/clock.ts';
import type { Logger } from '../../../platform/logger.ts';

/** Without progress for so long, a member is stalled. */
export const stalledMs = 10_000;
const periodMs = 60_000;
const linesPerPeriodMax = 10;

export class StallLog {
  private readonly clock: Clock;
  private readonly logger: Logger;
  private periodEndMs = 0;
  private reported = 0;

  constructor(clock: Clock, logger: Logger) {
    this.clock = clock;
    this.logger = logger;
  }

  /** For one member: is given its position again and again, and reports one that stays, once in each period. */
  watch(describe: () => string): (position: number) => void {
    let seen = Number.NaN;
    let dueMs = 0;
    return (position) => {
      const nowMs = this.clock.monotonicMs();
      if (position !== seen) dueMs = nowMs + stalledMs;
      seen = position;
      if (nowMs < dueMs) return;
      dueMs = nowMs + periodMs;
      this.report(describe(), nowMs);
    };
  }

  private report(text: string, nowMs: number): void {
    if (nowMs >= this.periodEndMs) {
      const unnamed = this.reported - linesPerPeriodMax;
      if (unnamed > 0) this.logger.warn(`${unnamed} more replicas made no progress`);
      this.periodEndMs = nowMs + periodMs;
      this.reported = 0;
    }
    if (++this.reported <= linesPerPeriodMax) this.logger.warn(text);
  }
}
