/**
 * Hot: gathers writes over the whole poll phase. Connections that got bytes register once; all are
 * written at the end of the turn, after every readable socket was served, so that twenty requests
 * to one service leave in one write. Lifted 20 requesters from 0.9 to 1.2 times nats-server.
 */
import type { Scheduler } from '../platform/clock.ts';
import type { Outbound } from './outbound.ts';

/** Dirty connections at which the queue is written early: bounds the memory gathered in a turn. */
const dirtyMax = 512;
/** A turn that wrote to more than this is busy enough not to fall asleep. */
const fewConnections = 2;
/** Bytes of buffers handed out in a turn at which everything is written early. */
const gatheredMax = 4 * 1024 * 1024;

export class FlushQueue {
  readonly scheduler: Scheduler;
  private dirty: Outbound[] = [];
  private scheduled = false;
  private gathered = 0;
  private flushing = false;
  private readonly run: () => void;
  readonly emptyBuffer = Buffer.alloc(0);
  readonly emptyView = new DataView(new ArrayBuffer(0));

  constructor(scheduler: Scheduler) {
    this.scheduler = scheduler;
    this.run = () => {
      this.scheduled = false;
      const few = this.dirty.length <= fewConnections;
      this.flushAll();
      if (few) this.scheduler.stayAwake?.();
    };
  }

  add(outbound: Outbound): void {
    this.dirty.push(outbound);
    if (!this.scheduled) {
      this.scheduled = true;
      this.scheduler.endOfTurn(this.run);
    }
    if (this.dirty.length >= dirtyMax && !this.flushing) this.flushAll();
  }

  /** Bytes were read in this turn: its end comes even if nothing is to be written. */
  noteInput(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.scheduler.endOfTurn(this.run);
  }

  /** A connection took a buffer of this size. */
  noteBuffer(capacity: number): void {
    this.gathered += capacity;
  }

  /** Writes everything now when the buffers taken in this turn are many. */
  flushMany(): void {
    if (this.gathered > gatheredMax) this.flushAll();
  }

  /** What a flush itself makes dirty is left for the next run. */
  flushAll(): void {
    this.gathered = 0;
    if (this.flushing) return;
    this.flushing = true;
    const batch = this.dirty;
    this.dirty = [];
    for (const outbound of batch) {
      outbound.dirty = false;
      outbound.flush();
    }
    this.flushing = false;
  }
}
