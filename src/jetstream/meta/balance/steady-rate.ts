/** The recent rate of a counter. It is a median, so that a burst, a pause or a jump of the counter changes nothing. */
import { balanceRules } from './balance-rules.ts';

export class SteadyRate {
  perSecond = 0;
  private readonly samples = [0, 0, 0, 0, 0];
  private count = 0;
  private countedMs: number | undefined;

  note(count: number, nowMs: number): void {
    if (this.countedMs !== undefined) {
      const elapsedMs = nowMs - this.countedMs;
      // Frequent looks must not shorten the time that the samples cover.
      if (elapsedMs < 0.9 * balanceRules.lookMs) return;
      this.samples.shift();
      this.samples.push((1000 * Math.max(0, count - this.count)) / elapsedMs);
      this.perSecond = this.samples.toSorted((a, b) => a - b)[this.samples.length >> 1]!;
    }
    this.count = count;
    this.countedMs = nowMs;
  }
}
