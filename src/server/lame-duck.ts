/**
 * Lame duck mode: no new clients and leaf nodes, INFO with `ldm` for clients and routes, a grace period, then clients
 * and leaf nodes are closed one by one, spread over the configured duration, and the server stops. Other servers of the
 * cluster and other clusters may connect until then. Timing as nats-server's.
 *
 * The HTTP API serves requests during the whole grace period, so that load balancers have time to notice. Then its port closes, and
 * the requests that are under way get a moment to finish.
 */
import { shuffled } from '../base/shuffled.ts';
import { closeReasons } from '../connection/close-reason.ts';
import type { Connection } from '../connection/connection.ts';
import type { Options } from '../options/types.ts';
import type { Random, Timer, Timers } from '../platform/clock.ts';
import type { Logger } from '../platform/logger.ts';

export interface LameDuckHost {
  readonly options: Options;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  /** Clients and leaf nodes. */
  readonly connections: readonly Connection[];
  /** Those of them that stay until the shutdown, because clients behind them take part in its handovers. */
  readonly lasting?: ReadonlySet<Connection>;
  readonly httpApi?: { isBusy(): boolean; close(): void } | undefined;
  sendLameDuckInfo(): void;
  shutdown(): void;
}

const second = 1000;
/** How long the last HTTP requests may take, and how often that is checked. */
const requestsMs = 5000;
const checkMs = 50;

export class LameDuck {
  private readonly host: LameDuckHost;
  private timer: Timer | undefined;
  private queue: Connection[] = [];
  private batch = 1;
  private intervalMs = 0;

  constructor(host: LameDuckHost) {
    this.host = host;
  }

  /** Call it when no new connections are accepted any more. */
  start(): void {
    const { host } = this;
    const count = host.connections.length;
    if (count === 0 && host.httpApi === undefined) {
      host.shutdown();
      return;
    }
    const graceMs = Math.abs(Number(host.options.lameDuckGracePeriodNs)) / 1e6;
    let durationMs = Number(host.options.lameDuckDurationNs) / 1e6 - graceMs;
    if (durationMs <= 0) durationMs = second;
    this.intervalMs = Math.min(durationMs / count, second);
    if (this.intervalMs < 1) {
      this.batch = Math.max(1, Math.floor(count / durationMs));
      this.intervalMs = 1;
    }
    this.queue = shuffled(host.connections, host.random);
    host.sendLameDuckInfo();
    this.timer = host.timers.after(graceMs, () => {
      host.httpApi?.close();
      this.closeWhenIdle(requestsMs);
    });
  }

  private closeWhenIdle(leftMs: number): void {
    const { host } = this;
    if (leftMs > 0 && host.httpApi?.isBusy() === true) {
      this.timer = host.timers.after(checkMs, () => this.closeWhenIdle(leftMs - checkMs));
      return;
    }
    host.logger.notice('Closing existing clients');
    this.closeNext();
  }

  stop(): void {
    this.timer?.clear();
  }

  private closeNext(): void {
    for (const connection of this.queue.splice(0, this.batch)) {
      if (!this.host.lasting?.has(connection)) connection.close(closeReasons.serverShutdown);
    }
    if (this.queue.length === 0) {
      this.host.shutdown();
      return;
    }
    const half = this.intervalMs / 2;
    const delay = half + this.host.random.below(Math.max(1, Math.ceil(half)));
    this.timer = this.host.timers.after(delay, () => this.closeNext());
  }
}
