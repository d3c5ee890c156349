/** PING and PONG of one connection: they show that the other side is alive, and how far away. */
import type { Timer } from '../platform/clock.ts';
import { startWait } from '../platform/waits.ts';
import { encodeErr, protocolErrors } from '../wire/protocol-errors.ts';
import { closeReasons } from './close-reason.ts';
import type { Connection } from './connection.ts';
import { connectionKinds } from './kinds.ts';

const measureAgainMs = 3_600_000;
/** Round trips that are asked for while a PING is out share the next one. It waits for that PONG, but only so long. */
const tripsApartMs = 100;

export class Pings {
  private readonly connection: Connection;
  private timer: Timer | null = null;
  /** Long ago: the first round trip is always due. */
  private sentMs = Number.NEGATIVE_INFINITY;
  private unanswered = 0;
  /** PONGs that are still to come. */
  private due = 0;
  /** Each ends with so many more PONGs. The oldest comes first. */
  private trips: { left: number; readonly sentMs: number; end(): void }[] | null = null;
  private nextTrip: { readonly ended: Promise<void>; begin(): void } | null = null;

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
    for (const trip of this.trips?.splice(0) ?? []) trip.end();
    this.nextTrip?.begin();
  }

  /** Resolves when the other side has processed all that was sent so far, or the connection has ended. */
  roundTrip(): Promise<void> {
    if (this.nextTrip !== null) return this.nextTrip.ended;
    if (!this.trips?.length) return this.beginTrip();
    const { timers } = this.connection.host;
    const turn = startWait<void>(timers, tripsApartMs, () => {});
    const ended = turn.result.then(() => {
      this.nextTrip = null;
      return this.beginTrip();
    });
    this.nextTrip = { ended, begin: turn.end };
    return ended;
  }

  private beginTrip(): Promise<void> {
    if (this.connection.closed) return Promise.resolve();
    this.connection.sendPing();
    // It does not make the connection stale sooner.
    this.unanswered--;
    const { due: left, sentMs } = this;
    return new Promise((end) => (this.trips ??= []).push({ left, sentMs, end }));
  }

  onSent(): void {
    this.sentMs = this.connection.host.clock.monotonicMs();
    this.unanswered++;
    this.due++;
  }

  onPong(): void {
    if (this.due > 0) this.due--;
    for (const trip of this.trips ?? []) trip.left--;
    const ended = this.trips?.[0]?.left === 0 ? this.trips.shift() : undefined;
    ended?.end();
    if (ended !== undefined && this.trips?.length === 0) this.nextTrip?.begin();
    this.unanswered = 0;
    if (this.sentMs === Number.NEGATIVE_INFINITY) return;
    const { connection } = this;
    const sentMs = ended?.sentMs ?? this.sentMs;
    connection.rttMs = Math.max(connection.host.clock.monotonicMs() - sentMs, 1e-6);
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
    const isPaused = connection.isInputPaused && connection.link === null;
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
