/**
 * How much may be on its way to a member that fetches messages. It grows until the connection is full, however far away
 * the member is, and no further: append entries wait behind it.
 */
const firstBytes = 1 << 20;
const bytesMin = 256 << 10;
/** What confirmations may take beyond the quickest one. */
const queuedMsMax = 50;

export class SendWindow {
  unconfirmedBytes = 0;
  private readonly limit: () => number;
  private wantedBytes = firstBytes;
  private quickestMs = Number.POSITIVE_INFINITY;

  /** `limit`: the share of this window in what the server may have on its way. */
  constructor(limit: () => number) {
    this.limit = limit;
  }

  get bytes(): number {
    return Math.min(this.wantedBytes, this.limit());
  }

  get isFull(): boolean {
    return this.unconfirmedBytes >= this.bytes;
  }

  /** Doubles or halves the window in the time of a round trip. */
  onConfirmed(bytes: number, tookMs: number): void {
    this.unconfirmedBytes = Math.max(0, this.unconfirmedBytes - bytes);
    this.quickestMs = Math.min(this.quickestMs, tookMs);
    const change = tookMs <= this.quickestMs + queuedMsMax ? bytes : -bytes / 2;
    this.wantedBytes = Math.max(bytesMin, this.bytes + change);
  }
}
