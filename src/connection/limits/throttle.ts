/** Hot, where limits are set: applies all rate limits of one connection. A message passes when every bucket admits it. */
import type { Clock, Timer } from '../../platform/clock.ts';
import type { TokenBucket, Waiter } from './token-bucket.ts';

/** The parts of a connection that a throttle needs. */
export interface Throttled {
  readonly account: { rateLimitedMs: number };
  readonly host: { readonly clock: Pick<Clock, 'monotonicMs'> };
  after(delayMs: number, callback: () => void): Timer;
  abort(error: unknown): void;
}

export class Throttle implements Waiter {
  buckets: readonly TokenBucket[] = [];
  private readonly connection: Throttled;
  /** The bucket that has refused the next message. */
  private refusing: TokenBucket | undefined = undefined;
  /** Buckets that have given the next message its turn. Without this, it could move between two queues for ever. */
  private readonly granted = new Set<TokenBucket>();
  private resume: (() => void) | undefined = undefined;
  private sinceMs = Number.NEGATIVE_INFINITY;

  constructor(connection: Throttled) {
    this.connection = connection;
  }

  /** True: the message is paid for. Otherwise the caller keeps it, and calls `wait` or `retryAfterMs`. */
  admit(bytes: number): boolean {
    const { buckets, granted } = this;
    const nowMs = this.connection.host.clock.monotonicMs();
    this.refusing = buckets.find((bucket) => !bucket.admits(this, nowMs) && !granted.has(bucket));
    if (this.refusing !== undefined) return false;
    if (granted.size > 0) granted.clear();
    for (const bucket of buckets) bucket.charge(bytes, nowMs);
    return true;
  }

  /** Pays for a message that cannot be held back. The next one waits longer. */
  charge(bytes: number): void {
    const nowMs = this.connection.host.clock.monotonicMs();
    for (const bucket of this.buckets) bucket.charge(bytes, nowMs);
  }

  /** After a refusal: calls `resume` once, when the message should be offered again. */
  wait(resume: () => void): void {
    this.resume = resume;
    this.sinceMs = this.connection.host.clock.monotonicMs();
    this.refusing?.enqueue(this);
  }

  /** After a refusal: other connections are waiting for the same limit. */
  get isContended(): boolean {
    return this.refusing?.hasWaiters === true;
  }

  /** After a refusal, for callers that do not wait. */
  retryAfterMs(): number {
    const nowMs = this.connection.host.clock.monotonicMs();
    return Math.max(0, ...this.buckets.map((bucket) => bucket.waitMs(nowMs)));
  }

  /** Whether the connection has had to wait within the last `ms`. Then its answers may not have been read yet. */
  hasWaitedWithin(ms: number): boolean {
    return (
      this.resume !== undefined || this.connection.host.clock.monotonicMs() - this.sinceMs < ms
    );
  }

  onTurn(bucket: TokenBucket): void {
    this.granted.add(bucket);
    this.goOn();
  }

  private goOn(): void {
    const { resume } = this;
    if (resume === undefined) return;
    this.stop();
    try {
      resume();
    } catch (error) {
      this.connection.abort(error);
    }
  }

  /** After a login or a reload. */
  setBuckets(buckets: readonly TokenBucket[]): void {
    this.buckets = buckets;
    const { refusing } = this;
    if (this.resume === undefined || refusing === undefined || buckets.includes(refusing)) return;
    refusing.dequeue(this);
    this.refusing = undefined;
    this.connection.after(0, () => this.goOn());
  }

  /** Ends the wait without resuming. */
  stop(): void {
    if (this.resume === undefined) return;
    const nowMs = this.connection.host.clock.monotonicMs();
    this.refusing?.dequeue(this);
    this.connection.account.rateLimitedMs += nowMs - this.sinceMs;
    this.sinceMs = nowMs;
    this.resume = undefined;
  }
}
