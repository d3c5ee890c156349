import type { Connection } from '../connection/connection.ts';
import type { Timer } from '../platform/clock.ts';

/** Watches for a client that says nothing: one timer, which is not set anew for each read. */
export class Silence {
  private readonly connection: Connection;
  private timer: Timer | undefined;
  private heardMs = 0;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /** Calls `onSilent` whenever `onHeard` was not called for `limitMs`. */
  watch(limitMs: number, onSilent: () => void): void {
    const { connection } = this;
    const { clock } = connection.host;
    const look = (): void => {
      const leftMs = this.heardMs + limitMs - clock.monotonicMs();
      this.timer = connection.after(leftMs > 0 ? Math.ceil(leftMs) : limitMs, look);
      if (leftMs <= 0) onSilent();
    };
    this.stop();
    this.onHeard();
    this.timer = connection.after(limitMs, look);
  }

  onHeard(): void {
    this.heardMs = this.connection.host.clock.monotonicMs();
  }

  stop(): void {
    this.timer?.clear();
  }
}
