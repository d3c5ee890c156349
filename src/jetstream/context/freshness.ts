/**
 * Hot: how old the data of a copy may be. The copy is a follower of a Raft group, or a mirror.
 *
 * A busy copy is never quite at the end of its origin. So it remembers one position that the origin had at a known time, and takes
 * the next one when it has got there.
 */

/** A copy that may be older than this serves no gets. An ordinary election ends sooner. */
export const staleAfterMs = 10_000;

export class Freshness {
  /** The copy has everything that its origin had at this time on the monotonic clock. */
  currentAtMs: number;
  private target = 0;
  private targetMs = Number.NEGATIVE_INFINITY;

  constructor(currentAtMs = Number.NEGATIVE_INFINITY) {
    this.currentAtMs = currentAtMs;
  }

  /** The copy has reached `position`, and its origin ended at `end` at the time `atMs`. */
  onProgress(position: number, end: number, atMs: number): void {
    if (position < this.target && position < end) return;
    this.onCurrent(position >= end ? atMs : this.targetMs);
    this.target = end;
    this.targetMs = atMs;
  }

  onCurrent(atMs: number): void {
    if (atMs > this.currentAtMs) this.currentAtMs = atMs;
  }

  /** Call it when the positions begin to count anew. */
  forgetTarget(): void {
    this.target = 0;
    this.targetMs = Number.NEGATIVE_INFINITY;
  }
}
