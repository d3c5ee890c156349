/** What one application has seen. It publishes jobs with ascending numbers, and receives them again. */
export interface Figures {
  readonly errors: readonly string[];
  readonly losses: number;
  readonly redeliveries: number;
  /** The longest time without a new job. */
  readonly pauseMs: number;
}

export class Tally {
  lastSent = 0;
  lastReceived = 0;
  private readonly awaited = new Set<number>();
  private readonly received = new Set<number>();
  private errors: string[] = [];
  private redeliveries = 0;
  private pauseMs = 0;
  private receivedMs = performance.now();

  /** Publishing has ended without an error. */
  onSent(job: number): void {
    this.lastSent = job;
    if (!this.received.has(job)) this.awaited.add(job);
  }

  onReceived(job: number, isRedelivery: boolean): void {
    if (isRedelivery || this.received.has(job)) this.redeliveries++;
    if (this.received.has(job)) return;
    this.received.add(job);
    this.awaited.delete(job);
    this.lastReceived = Math.max(this.lastReceived, job);
    this.endPause();
  }

  readonly onError = (error: unknown): void => void this.errors.push(String(error));

  private endPause(): void {
    const nowMs = performance.now();
    this.pauseMs = Math.max(this.pauseMs, nowMs - this.receivedMs);
    this.receivedMs = nowMs;
  }

  /** The figures since the last call. A job up to `through` is lost if a later one has come; a worker that stands still has a pause. */
  take(through: number): Figures {
    this.endPause();
    const lost = [...this.awaited].filter((job) => job <= Math.min(through, this.lastReceived));
    for (const job of lost) this.awaited.delete(job);
    const { errors, redeliveries, pauseMs } = this;
    [this.errors, this.redeliveries, this.pauseMs] = [[], 0, 0];
    return { errors, losses: lost.length, redeliveries, pauseMs };
  }
}
