/**
 * `replay_policy: original`, for push and pull consumers. Before each new message the consumer waits for the time that passed
 * between storing the previous one and this one. The wait begins when a receiver could take the message, and goes on when that
 * receiver leaves. As in nats-server, each leader replays until it has caught up with the stream once.
 */
import { millisOf } from '../../../base/nanos.ts';
import type { StoredMsg } from '../../../store/stored-msg.ts';

export class ReplayPace {
  /** The stream's last sequence when the leader began. */
  readonly through: number;
  /** The message that was asked about last, when it was stored, and when it is due by the monotonic clock. */
  private sequence = Number.POSITIVE_INFINITY;
  private storedMs = 0;
  private dueMs = 0;
  /** What is left of a test's jump for the next messages. */
  private skippedMs = 0;

  constructor(through: number) {
    this.through = through;
  }

  /** A test has moved the clock while a message was waiting. */
  skip(ms: number, nowMs: number): void {
    const usedMs = Math.min(this.skippedMs + ms, Math.max(0, this.dueMs - nowMs));
    this.skippedMs += ms - usedMs;
    this.dueMs = usedMs < this.dueMs - nowMs ? this.dueMs - usedMs : nowMs;
  }

  /** How much longer this message has to wait. It is due if the result is not positive. */
  waitMs(msg: StoredMsg, nowMs: number): number {
    const { sequence } = msg;
    if (sequence !== this.sequence) {
      const storedMs = millisOf(msg.timeHi, msg.timeLo);
      const gapMs = storedMs - this.storedMs;
      // The rest of the replay was removed while its next message was waiting.
      const isCutShort = this.dueMs > nowMs && sequence > this.through;
      if (sequence < this.sequence || isCutShort) this.dueMs = nowMs;
      else if (gapMs > 1) this.dueMs = Math.max(this.dueMs, nowMs) + gapMs;
      if (this.skippedMs > 0) this.skip(0, nowMs);
      this.sequence = sequence;
      this.storedMs = storedMs;
    }
    return this.dueMs - nowMs;
  }
}
