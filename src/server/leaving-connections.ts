/** Closed connections whose stream still has bytes to send: a shutdown waits for them. */
import type { Connection } from '../connection/connection.ts';
import type { Scheduler, Timers } from '../platform/clock.ts';
import { startWait } from '../platform/waits.ts';

const lookAgainMs = 5;

export class LeavingConnections {
  private readonly timers: Timers;
  private readonly scheduler: Scheduler;
  private readonly connections = new Set<Connection>();
  private onGone = (): void => {};

  constructor(timers: Timers, scheduler: Scheduler) {
    this.timers = timers;
    this.scheduler = scheduler;
  }

  add(connection: Connection): void {
    this.connections.add(connection);
    const settle = (): void => {
      if (connection.stream.pendingBytes > 0) {
        this.timers.after(lookAgainMs, settle);
        return;
      }
      this.connections.delete(connection);
      if (this.connections.size === 0) this.onGone();
    };
    // Its last bytes are written at the end of the turn.
    this.scheduler.endOfTurn(settle);
  }

  /** Resolves when all have sent their rest, or after `deadlineMs`. */
  gone(deadlineMs: number): Promise<void> {
    if (this.connections.size === 0) return Promise.resolve();
    const wait = startWait<void>(this.timers, deadlineMs, () => {});
    this.onGone = wait.end;
    return wait.result;
  }
}
