/** What the info of a consumer tells beyond its delivery state. None of it is stored. */

export class InfoMarks {
  /** Sequences are numbers here; a start beyond them is told as it was asked for. */
  requestedStart = 0n;
  /** The floor with which its group began: nats-server tells it as 0. */
  groupFloor = 0;
  /** Milliseconds since 1970; 0: never. */
  lastDeliveredMs = 0;
  lastAckedMs = 0;
  /** For findings: messages that limits of the stream took before they were acknowledged. */
  readonly missed = { count: 0, lastMs: 0 };
  /** The same of messages that have reached max_deliver since the last acknowledgement. */
  readonly givenUp = { count: 0, lastMs: 0 };

  /** The consumer begins anew. */
  onReset(): void {
    this.groupFloor = 0;
    this.missed.count = 0;
    this.givenUp.count = 0;
    this.lastDeliveredMs = 0;
    this.lastAckedMs = 0;
  }
}
