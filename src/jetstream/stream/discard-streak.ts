/** How many messages in a row an interest stream has discarded because no consumer wanted them. Findings read it. */

export class DiscardStreak {
  count = 0;
  lastMs = 0;
  private lastSequence = 0;

  /** Records the `count` messages that end with `sequence`. */
  note(sequence: number, nowMs: number, count = 1): void {
    this.count = sequence === this.lastSequence + count ? this.count + count : count;
    this.lastSequence = sequence;
    this.lastMs = nowMs;
  }

  /** False: the stream has kept a message since. */
  reaches(lastSequence: number): boolean {
    return this.count > 0 && this.lastSequence >= lastSequence;
  }
}
