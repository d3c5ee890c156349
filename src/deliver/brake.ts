/**
 * Pauses the clients that keep a stream busy. A paused connection carries no other traffic either, so a client that publishes little
 * goes on unless the order is urgent. A connection to another server is never paused, but a leaf node is asked to pause its own clients.
 */
import type { Connection } from '../connection/connection.ts';
import type { Clock } from '../platform/clock.ts';
import type { BrakeOrder } from './holds.ts';

const windowMs = 1000;
/** What one client, and all that are not paused, may publish within `windowMs`. */
const lightBytesMax = { one: 64 << 10, all: 256 << 10 } as const;
/** A waiting message takes about this much memory besides its bytes. */
export const overheadBytes = 400;
/** Publishers that nobody can pause may keep a stream busy for ever. The others still have to respond to pings. */
const pausedMsMax = 30_000;
/** The next request of a paused client has to be read in time for its response. The stream can refuse it, so nothing is lost. */
const requesterMsMax = 250;

export class Brake {
  /** So much may pass before anybody is paused again. */
  allowedBytes = 0;
  /** See `BrakeOrder`. */
  isUrgent = false;
  private readonly clock: Clock;
  private readonly stopsAtOnce: boolean;
  /** With the function that lets each parse again. */
  private readonly paused = new Map<Connection, (() => void) | undefined>();
  /** Those of `paused` that have sent only requests since, with the time at which they go on. */
  private readonly requesters = new Map<Connection, number>();
  private readonly leaves = new Set<Connection>();
  private readonly light = new Map<Connection, number>();
  private order: BrakeOrder | undefined = undefined;
  private lightBytes = 0;
  private windowEndMs = 0;
  private pausedSinceMs = 0;

  /** A paused client's messages also wait if they have been read already. For requests, that needs `stopsAtOnce`. */
  constructor(clock: Clock, { stopsAtOnce = false } = {}) {
    this.stopsAtOnce = stopsAtOnce;
    this.clock = clock;
  }

  /** Hot. A message has come for the stream. */
  note(from: Connection, size: number, isRequest: boolean): void {
    if (from.link) this.noteLink(from);
    else if (this.allowedBytes > 0) this.allowedBytes -= size + overheadBytes;
    else if (this.paused.has(from)) {
      if (!isRequest) this.requesters.delete(from);
    } else if ((this.isUrgent && !isRequest) || !this.isLight(from, size + overheadBytes))
      this.pause(from, isRequest);
  }

  /** A leaf node that joins in gets the order at once, because its clients may have a long backlog. */
  private noteLink(from: Connection): void {
    if (from.link!.brake === null || this.leaves.has(from)) return;
    this.leaves.add(from);
    if (this.order !== undefined) from.link!.brake(this.order);
  }

  private pause(client: Connection, isRequest: boolean): void {
    const nowMs = this.clock.monotonicMs();
    if (this.paused.size === 0) this.pausedSinceMs = nowMs;
    if (isRequest) this.requesters.set(client, nowMs + requesterMsMax);
    const stopsAtOnce = this.stopsAtOnce || !isRequest;
    this.paused.set(client, stopsAtOnce ? client.reader?.suspend() : undefined);
    client.pause();
  }

  /** The first message is free, however large it is. */
  private isLight(from: Connection, bytes: number): boolean {
    const nowMs = this.clock.monotonicMs();
    if (nowMs >= this.windowEndMs) {
      this.light.clear();
      this.lightBytes = 0;
      this.windowEndMs = nowMs + windowMs;
    }
    const before = this.light.get(from) ?? 0;
    const isLight = before < lightBytesMax.one && this.lightBytes < lightBytesMax.all;
    const counted = isLight ? Math.min(before + bytes, lightBytesMax.one) : 0;
    this.lightBytes += counted - before;
    this.light.set(from, counted);
    return isLight;
  }

  /** Call it for each repetition of the order, and for the one that ends it. */
  follow(order: BrakeOrder): void {
    for (const { link } of this.leaves) link?.brake?.(order);
    const isOver = order.subjects.length === 0;
    if (isOver) this.leaves.clear();
    this.order = isOver ? undefined : order;
    this.isUrgent = !isOver && order.isUrgent === true;
    const nowMs = this.clock.monotonicMs();
    if (isOver || (!this.isUrgent && nowMs - this.pausedSinceMs >= pausedMsMax)) this.release();
    for (const client of [...this.paused.keys()])
      if (client.closed || nowMs >= (this.requesters.get(client) ?? Number.POSITIVE_INFINITY))
        this.resume(client);
  }

  release(): void {
    if (this.paused.size > 0) for (const client of [...this.paused.keys()]) this.resume(client);
  }

  private resume(client: Connection): void {
    const parseAgain = this.paused.get(client);
    if (!this.paused.delete(client)) return;
    this.requesters.delete(client);
    parseAgain?.();
    client.resume();
  }
}
