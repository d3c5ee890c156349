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

  constructor(through: number) {
    this.through = through;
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
      this.sequence = sequence;
      this.storedMs = storedMs;
    }
    return this.dueMs - nowMs;
  }
}
