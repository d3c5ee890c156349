const whoLengthMax = 200;

/** Counts the messages of an account that one limit has dropped, for the metrics and the findings. */
export class DropCount {
  count = 0;
  /** On the wall clock. */
  lastMs = 0;
  who = '';

  add(count: number, who: string, nowMs: number): void {
    this.count += count;
    this.who = who.slice(0, whoLengthMax);
    this.lastMs = nowMs;
  }
}
