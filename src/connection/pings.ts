/** PING and PONG of one connection: they show that the other side is alive, and how far away. */
import type { Timer } from '../platform/clock.ts';
import { encodeErr, protocolErrors } from '../wire/protocol-errors.ts';
import { closeReasons } from './close-reason.ts';
import type { Connection } from './connection.ts';
import { connectionKinds } from './kinds.ts';

const measureAgainMs = 3_600_000;

export class Pings {
  private readonly connection: Connection;
  private timer: Timer | null = null;
  /** Long ago: the first round trip is always due. */
  private sentMs = Number.NEGATIVE_INFINITY;
  private unanswered = 0;
  /** PONGs that are still to come. */
  private due = 0;
  /** Ends with so many more PONGs. */
  private trip: { left: number; readonly ended: Promise<void>; end(): void } | null = null;
  private nextTrip: Promise<void> | null = null;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  start(): void {
    this.arm(this.connection.timing.pingIntervalMs);
  }

  /** The first ping comes early, to measure the round trip, with up to 20 % jitter. */
  startEarly(): void {
    const { host, timing } = this.connection;
    const delay = timing.firstPingMs;
    this.arm(delay + host.random.below(Math.max(1, Math.floor(delay / 5))));
  }

  /** Pings would come too early. Closes the connection unless they begin in the time that they would take. */
  watchUntilStart(): void {
    const { timing } = this.connection;
    this.timer?.clear();
    const ms = timing.pingIntervalMs * (timing.maxPingsOut + 1);
    this.timer = this.connection.after(ms, () => this.closeStale());
  }

  stop(): void {
    this.timer?.clear();
    this.timer = null;
    this.endTrip();
  }

  /** Resolves when the other side has processed all that was sent so far, or the connection has ended. One PING at a time. */
  roundTrip(): Promise<void> {
    if (this.connection.closed) return Promise.resolve();
    if (this.trip !== null) {
      this.nextTrip ??= this.trip.ended.then(() => {
        this.nextTrip = null;
        return this.roundTrip();
      });
      return this.nextTrip;
    }
    this.connection.sendPing();
    // It does not make the connection stale sooner.
    this.unanswered--;
    let end = (): void => {};
    const ended = new Promise<void>((resolve) => {
      end = resolve;
    });
    this.trip = { left: this.due, ended, end };
    return ended;
  }

  private endTrip(): void {
    this.trip?.end();
    this.trip = null;
  }

  onSent(): void {
    this.sentMs = this.connection.host.clock.monotonicMs();
    this.unanswered++;
    this.due++;
  }

  onPong(): void {
    if (this.due > 0) this.due--;
    if (this.trip !== null && --this.trip.left === 0) this.endTrip();
    this.unanswered = 0;
    if (this.sentMs === Number.NEGATIVE_INFINITY) return;
    const { connection } = this;
    connection.rttMs = Math.max(connection.host.clock.monotonicMs() - this.sentMs, 1e-6);
  }

  private arm(delayMs: number): void {
    this.timer?.clear();
    this.timer = this.connection.after(delayMs, () => this.onTimer());
  }

  private onTimer(): void {
    this.timer = null;
    const { connection, sentMs } = this;
    if (connection.closed) return;
    connection.logDebug(`${connection.kindName} Ping Timer`);
    const { clock } = connection.host;
    const idle = clock.nowMs() - connection.lastInMs;
    const needRtt = connection.rttMs === 0 || clock.monotonicMs() - sentMs > measureAgainMs;
    const { pingIntervalMs, maxPingsOut } = connection.timing;
    // The PONGs of a connection that is paused, or waits for a rate limit, stand behind its unread messages.
    // An idle time below zero: the wall clock was set back, and tells nothing.
    const isPaused = connection.isHeld && connection.link === null;
    if (isPaused || connection.throttle?.hasWaitedWithin(pingIntervalMs)) this.unanswered = 0;
    else if (idle >= 0 && idle < pingIntervalMs && !needRtt && !this.isAlwaysDue) {
      connection.logDebug(
        `Delaying PING due to remote client data or ping ${Math.round(idle / 1000)}s ago`,
      );
    } else if (this.unanswered + 1 > maxPingsOut) {
      this.closeStale();
      return;
    } else {
      connection.sendPing();
    }
    this.start();
  }

  /** Where the peer tells little by itself: its pongs are the sign of life. */
  private get isAlwaysDue(): boolean {
    const { kind, link } = this.connection;
    if (kind === connectionKinds.leaf) return link?.spoke === true;
    return kind !== connectionKinds.client;
  }

  private closeStale(): void {
    const { connection } = this;
    connection.logDebug('Stale Client Connection - Closing');
    connection.send(encodeErr(protocolErrors.staleConnection.text));
    connection.close(closeReasons.staleConnection);
  }
}
