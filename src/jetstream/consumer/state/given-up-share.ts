/** Which share of its messages a consumer gives up at max_deliver. Findings read it; it is not stored. */

/** Below one message in so many, the counting begins anew, so that a long healthy time cannot hide new trouble. */
const finishedPerGivenUpMax = 100;
/** It also begins anew after so long without a given-up message. */
const quietMsMax = 3_600_000;

export class GivenUpShare {
  count = 0;
  /** Messages that were finished in any way, from the first given-up one to the last. */
  among = 0;
  lastMs = 0;
  /** Messages that were acknowledged or terminated since the last given-up one. */
  finishedSince = 0;

  onGivenUp(nowMs: number): void {
    const among = this.among + this.finishedSince + 1;
    const goesOn =
      this.count > 0 &&
      nowMs - this.lastMs < quietMsMax &&
      among <= (this.count + 1) * finishedPerGivenUpMax;
    this.count = goesOn ? this.count + 1 : 1;
    this.among = goesOn ? among : 1;
    this.lastMs = nowMs;
    this.finishedSince = 0;
  }
}
