/**
 * Limits how many requests an authorization service has to answer at once. If all logins of a fleet were sent to it, it would
 * spend its time on requests that have already timed out. The limit grows while responses are quick, and shrinks when they are slow.
 */
import { LoginQueue, type WaitingLogin } from '../../auth/login-queue.ts';
import type { Clock } from '../../platform/clock.ts';

export const windowMin = 64;
const windowMax = 2048;
/** A service that has not responded for so long is not working through a queue. */
export const busyServiceMs = 250;

interface Waiting extends WaitingLogin {
  admit(): void;
}

export class CalloutWindow {
  private readonly clock: Clock;
  private readonly queue = new LoginQueue<Waiting>();
  private limit = windowMin;
  private open = 0;
  private crowdedMs = Number.NEGATIVE_INFINITY;
  /** When the last response came, and when its request was sent. */
  private last = { atMs: Number.NEGATIVE_INFINITY, askedMs: 0 };

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** True: the request may be sent, and `leave` must follow. False: too many wait, or the client has left. */
  enter(address: string, isGone: () => boolean): Promise<boolean> {
    return new Promise((resolve) => {
      const login = { isGone, drop: () => resolve(false), admit: () => resolve(true) };
      if (this.queue.add(address, login)) this.admitSome();
      else resolve(false);
    });
  }

  leave(): void {
    this.open--;
    this.admitSome();
  }

  /** A request that was sent at `askedMs` has been answered. */
  onResult(askedMs: number, timeoutMs: number): void {
    this.last = { atMs: this.clock.monotonicMs(), askedMs };
    const isQuick = this.last.atMs - askedMs < timeoutMs / 4;
    if (!isQuick) this.onSilence(askedMs, timeoutMs);
    else if (this.queue.size > 0) this.limit = Math.min(windowMax, this.limit + 1);
  }

  /** It has had no response until now: it has timed out, or its client has left. */
  onSilence(askedMs: number, timeoutMs: number): void {
    const isSlow = this.clock.monotonicMs() - askedMs > timeoutMs / 2;
    if (isSlow) this.limit = Math.max(windowMin, this.limit - 1);
  }

  /** The service is answering older requests, so this one still waits there and will cost it time. */
  isQueuedAtService(askedMs: number): boolean {
    const { last } = this;
    return last.askedMs <= askedMs && this.clock.monotonicMs() - last.atMs < busyServiceMs;
  }

  wasCrowdedSince(askedMs: number): boolean {
    return this.crowdedMs >= askedMs || this.open >= windowMin / 2;
  }

  private admitSome(): void {
    while (this.open < this.limit) {
      const next = this.queue.next();
      if (next === undefined) break;
      this.open++;
      next.admit();
    }
    if (this.open >= windowMin / 2) this.crowdedMs = this.clock.monotonicMs();
  }
}
