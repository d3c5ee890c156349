/** A token bucket in bytes: `rate_limit_bps` of push consumers. */
export class RateLimit {
  private bytesPerMs = 0;
  private burst = 0;
  private tokens = 0;
  private lastMs = 0;

  get limited(): boolean {
    return this.bytesPerMs > 0;
  }

  /** 0 bytes a second: no limit. */
  use(bytesPerSecond: number, burst: number): void {
    this.bytesPerMs = bytesPerSecond / 1000;
    this.burst = burst;
    this.tokens = burst;
    this.lastMs = 0;
  }

  /** Takes `size` bytes; returns the milliseconds until they may be sent. */
  reserve(size: number, nowMs: number): number {
    if (!this.limited) return 0;
    const earned = this.lastMs === 0 ? 0 : Math.max(0, nowMs - this.lastMs) * this.bytesPerMs;
    this.lastMs = nowMs;
    this.tokens = Math.min(this.burst, this.tokens + earned) - size;
    return this.tokens >= 0 ? 0 : -this.tokens / this.bytesPerMs;
  }
}
