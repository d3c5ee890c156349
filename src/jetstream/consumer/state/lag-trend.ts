/**
 * Whether the lag of a working consumer only grows. Deliveries take the samples, so the first request for findings has the
 * answer, and no timer runs. It is not stored.
 */

export class LagTrend {
  /** The first sample of the present rise. */
  sinceMs = 0;
  fromLag = 0;
  /** How many samples in a row were higher than the one before. */
  rises = 0;
  /** The sample before the last one. A lag that is back there does not grow any more. */
  previousLag = 0;
  /** When the next sample is due. */
  dueMs = 0;
  /** The last sample; 0: there is none. */
  private lastLag = 0;

  sample(lag: number, nowMs: number, everyMs: number): void {
    if (this.lastLag > 0 && lag > this.lastLag) this.rises++;
    else {
      this.rises = 0;
      this.sinceMs = nowMs;
      this.fromLag = lag;
    }
    this.previousLag = this.lastLag;
    this.lastLag = lag;
    this.dueMs = nowMs + everyMs;
  }

  /** Hot. The consumer has caught up, or begins anew. */
  clear(): void {
    this.rises = 0;
    this.lastLag = 0;
  }
}
