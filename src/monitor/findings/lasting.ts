/**
 * How long something has been so. An election, or a replica that lacks the last message, is a finding only if it is seen
 * again a while later. Nothing runs between the looks; what one of them does not see is forgotten.
 */

/** Longer than a usual election. */
const settleMsMax = 10_000;
/** Two looks that are further apart say nothing of the time between them. */
export const gapMsMax = 330_000;

export class Lasting {
  /** Since when something is suspected that a look within seconds will decide; undefined: nothing is. */
  suspectedSinceMs: number | undefined;
  private before = new Map<string, number>();
  private seen = new Map<string, number>();
  private nowMs = 0;
  private stalledAfterMs = 0;

  beginLook(nowMs: number, stalledAfterMs: number): void {
    this.before = nowMs - this.nowMs > gapMsMax ? new Map() : this.seen;
    this.seen = new Map();
    this.nowMs = nowMs;
    this.stalledAfterMs = stalledAfterMs;
    this.suspectedSinceMs = undefined;
  }

  /** What `key` names is so now. True: it has been for some seconds. */
  hasSettled(key: string): boolean {
    return this.hasSettledSince(this.nowMs - this.sinceMsOf(key));
  }

  /** The same of something whose age is known. */
  hasSettledSince(ageMs: number): boolean {
    if (ageMs >= this.settleMs) return true;
    this.suspect(this.nowMs - ageMs);
    return false;
  }

  /** How long something must be so to have settled. */
  get settleMs(): number {
    return Math.min(settleMsMax, this.stalledAfterMs);
  }

  /** A look within seconds will know more. */
  suspect(sinceMs: number): void {
    this.suspectedSinceMs = Math.min(sinceMs, this.suspectedSinceMs ?? sinceMs);
  }

  /** The same for as long as a consumer may rest. */
  hasLasted(key: string, forMs = this.stalledAfterMs): boolean {
    return this.nowMs - this.sinceMsOf(key) >= forMs;
  }

  private sinceMsOf(key: string): number {
    const sinceMs = this.before.get(key) ?? this.nowMs;
    this.seen.set(key, sinceMs);
    return sinceMs;
  }
}
