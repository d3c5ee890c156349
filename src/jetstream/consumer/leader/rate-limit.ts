/** A token bucket in bytes: `rate_limit_bps` of push consumers. It begins full, and a change of its limits does not refill it. */
export class RateLimit {
  private tokens = Number.POSITIVE_INFINITY;
  private lastMs = 0;

  /** Takes `size` bytes; returns the milliseconds until they may be sent. `burst` is the size of the bucket. */
  reserve(size: number, nowMs: number, bytesPerSecond: number, burst: number): number {
    const bytesPerMs = bytesPerSecond / 1000;
    const earned = Math.max(0, nowMs - this.lastMs) * bytesPerMs;
    this.lastMs = nowMs;
    this.tokens = Math.min(burst, this.tokens + earned) - size;
    return this.tokens >= 0 ? 0 : -this.tokens / bytesPerMs;
  }
}
