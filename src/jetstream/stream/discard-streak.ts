/** How many messages in a row an interest stream has discarded because no consumer wanted them. Findings read it. */

export class DiscardStreak {
  count = 0;
  lastMs = 0;
  private lastSequence = 0;

  note(sequence: number, nowMs: number): void {
    this.count = sequence === this.lastSequence + 1 ? this.count + 1 : 1;
    this.lastSequence = sequence;
    this.lastMs = nowMs;
  }

  /** False: the stream has kept a message since. */
  reaches(lastSequence: number): boolean {
    return this.count > 0 && this.lastSequence >= lastSequence;
  }
}
