/** The fields of a consumer's info beyond its delivery state. None of them is stored. */
import { GivenUpShare } from './given-up-share.ts';
import { LagTrend } from './lag-trend.ts';

export class InfoMarks {
  /** Sequences are numbers here. A start sequence too large for a number is reported as it was requested. */
  requestedStart = 0n;
  /** The floor with which its group began. nats-server reports it as 0. */
  groupFloor = 0;
  /** Milliseconds since 1970; 0: never. */
  lastDeliveredMs = 0;
  lastAckedMs = 0;
  /** For findings: messages that limits of the stream took before they were acknowledged. */
  readonly missed = { count: 0, lastMs: 0 };
  /** The same for messages that have reached max_deliver since the last acknowledgement. */
  readonly givenUp = { count: 0, lastMs: 0 };
  readonly givenUpShare = new GivenUpShare();
  readonly lagTrend = new LagTrend();
  /** For metrics. A reset of the consumer does not clear them. */
  readonly totals = { missed: 0, givenUp: 0, terminated: 0 };
  /**
   * For the consumer of a mirror or source: when its start was last seen to lie beyond the end of the stream.
   */
  aheadMs = 0;

  onMissed(count: number, nowMs: number): void {
    this.missed.count += count;
    this.missed.lastMs = nowMs;
    this.totals.missed += count;
  }

  onGivenUp(nowMs: number): void {
    this.givenUp.count++;
    this.givenUp.lastMs = nowMs;
    this.givenUpShare.onGivenUp(nowMs);
    this.totals.givenUp++;
  }

  /** The consumer begins anew. */
  onReset(): void {
    this.groupFloor = 0;
    this.missed.count = 0;
    this.givenUp.count = 0;
    this.givenUpShare.count = 0;
    this.lagTrend.clear();
    this.lastDeliveredMs = 0;
    this.lastAckedMs = 0;
  }
}
