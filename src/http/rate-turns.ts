/**
 * The requests of one login that wait for a rate limit. Together they have one place in the queue of that limit, as a NATS
 * connection has, and among themselves they go in order.
 */
import type { Connection } from '../connection/connection.ts';

interface Waiting {
  readonly bytes: number;
  readonly resolve: (isPaid: boolean) => void;
}

export class RateTurns {
  private readonly connection: Pick<Connection, 'throttle'>;
  private readonly waiting = new Set<Waiting>();

  constructor(connection: Pick<Connection, 'throttle'>) {
    this.connection = connection;
  }

  /** Returns true if one message of this size is paid for. No request overtakes those that are waiting. */
  admit(bytes: number): boolean {
    return this.waiting.size === 0 && this.connection.throttle?.admit(bytes) !== false;
  }

  /** After a refusal: others are waiting, so trying again later would never succeed. */
  get isContended(): boolean {
    return this.waiting.size > 0 || this.connection.throttle?.isContended === true;
  }

  /** Call it right after a refusal. `paid` resolves with false if the wait is cancelled. */
  wait(bytes: number): { paid: Promise<boolean>; cancel: () => void } {
    let cancel = (): void => {};
    const paid = new Promise<boolean>((resolve) => {
      const one = { bytes, resolve };
      cancel = () => this.cancel(one);
      this.waiting.add(one);
    });
    if (this.waiting.size === 1) this.connection.throttle?.wait(() => this.serve());
    return { paid, cancel };
  }

  private serve(): void {
    const { throttle } = this.connection;
    for (const one of this.waiting) {
      if (throttle?.admit(one.bytes) === false) {
        throttle.wait(() => this.serve());
        return;
      }
      this.waiting.delete(one);
      one.resolve(true);
    }
  }

  private cancel(one: Waiting): void {
    if (!this.waiting.delete(one)) return;
    if (this.waiting.size === 0) this.connection.throttle?.stop();
    one.resolve(false);
  }

  /** The connection has closed. */
  close(): void {
    for (const one of this.waiting) this.cancel(one);
  }
}
