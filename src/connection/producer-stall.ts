/**
 * Back-pressure between two connections of this server: if a client publishes faster than a receiver reads, its socket
 * is not read for a while (nats-server's fast producer stall). Each connection has one of these, for both roles.
 */
import type { Timer } from '../platform/clock.ts';
import type { Connection } from './connection.ts';

const yieldMs = 1;
/** How often a stalled producer looks at its slow receiver, and when that one is over its limit. */
const stallMs = 2;
const stallOverMs = 5;
/** What a receiver must take in this time for its producers to wait on. */
const windowMs = 10;
const progressBytes = 64 * 1024;

export class ProducerStall {
  private readonly connection: Connection;
  /** The slow receiver that this connection waits for. */
  private receiver: Connection | null = null;
  private timer: Timer | null = null;
  /** Who waits for this connection to drain. */
  private producers: ProducerStall[] = [];

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /**
   * The connection publishes to `receiver`, which is far behind: stop reading from this one until the receiver has half
   * its limit free. One that takes less than a chunk in 10 ms is not waited for any longer (nats-server waits 10 ms for
   * each chunk), so that a trickling reader cannot hold up its producers.
   */
  waitFor(receiver: Connection): void {
    if (this.receiver !== null) return;
    const { connection } = this;
    connection.stalls++;
    connection.host.counters.stalledClients++;
    this.begin(receiver);
    this.lookAgain(receiver, receiver.outbound.takenBytes, 0);
  }

  /** `receiver` has a backlog: stop reading for a millisecond, or until it drained. */
  yieldTo(receiver: Connection): void {
    if (this.receiver !== null) return;
    this.begin(receiver);
    this.timer = this.connection.after(yieldMs, () => this.end(), 'pacing');
  }

  private begin(receiver: Connection): void {
    this.receiver = receiver;
    receiver.stall.producers.push(this);
    this.connection.pause();
  }

  /** Every 2 to 5 ms. `taken` is what the receiver had taken `waitedMs` ago. */
  private lookAgain(receiver: Connection, taken: number, waitedMs: number): void {
    const { outbound } = receiver;
    const ms = outbound.pendingBytes >= outbound.maxPending ? stallOverMs : stallMs;
    this.timer = this.connection.after(ms, () => {
      const now = outbound.takenBytes;
      const waited = waitedMs + ms;
      const free = outbound.pendingBytes < outbound.maxPending / 2;
      if (free) outbound.stalled = false;
      else if (waited < windowMs) return this.lookAgain(receiver, taken, waited);
      else if (now - taken >= progressBytes) return this.lookAgain(receiver, now, 0);
      else this.connection.logDebug(`Timed out of fast producer stall (${ms}ms)`);
      this.end();
    });
  }

  /** The connection is read again. */
  end(): void {
    this.timer?.clear();
    this.timer = null;
    const { receiver } = this;
    if (receiver === null) return;
    this.receiver = null;
    const { producers } = receiver.stall;
    const at = producers.indexOf(this);
    if (at >= 0) producers.splice(at, 1);
    this.connection.resume();
  }

  /** How many producers are not read because of this connection. */
  get waitingCount(): number {
    return this.producers.length;
  }

  /** This connection has drained, or is gone: nobody waits for it any more. */
  releaseProducers(): void {
    if (this.producers.length === 0) return;
    const { producers } = this;
    this.producers = [];
    for (const producer of producers) producer.end();
  }
}
