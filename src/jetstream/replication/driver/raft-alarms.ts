/**
 * Wakes thousands of Raft groups when they are due, with one timer. Who hears its leader is due later than it was, every
 * second: that moves nothing here. When the old time has come it is asked again.
 */
import type { Clock, Timer, Timers } from '../../../platform/clock.ts';

export interface Sleeper {
  /** Of the monotonic clock. */
  readonly dueMs: number;
  /** Nothing but heartbeats makes it due. */
  readonly leads: boolean;
  tick(): void;
}

/** Groups that are due within the same slot share a wake-up. */
const slotMs = 20;
/** Heartbeats are sent in every tenth only, so that many share a write. */
const heartbeatSlots = 10;

export class RaftAlarms {
  private readonly clock: Clock;
  private readonly timers: Timers;
  private readonly slots = new Map<number, Set<Sleeper>>();
  private readonly slotOf = new Map<Sleeper, number>();
  private timer: Timer | undefined;
  private next = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, timers: Timers) {
    this.clock = clock;
    this.timers = timers;
  }

  /** To be called after everything that may make it due earlier. */
  set(sleeper: Sleeper): void {
    const step = sleeper.leads ? heartbeatSlots : 1;
    const slot = Math.ceil(sleeper.dueMs / slotMs / step) * step;
    const known = this.slotOf.get(sleeper);
    if (slot === Number.POSITIVE_INFINITY || (known !== undefined && known <= slot)) return;
    this.forget(sleeper);
    const there = this.slots.get(slot);
    if (there === undefined) this.slots.set(slot, new Set([sleeper]));
    else there.add(sleeper);
    this.slotOf.set(sleeper, slot);
    if (slot < this.next) this.wakeAt(slot);
  }

  forget(sleeper: Sleeper): void {
    const slot = this.slotOf.get(sleeper);
    if (slot === undefined) return;
    this.slotOf.delete(sleeper);
    const there = this.slots.get(slot);
    there?.delete(sleeper);
    if (there?.size === 0) this.slots.delete(slot);
  }

  private wakeAt(slot: number): void {
    this.timer?.clear();
    this.timer = undefined;
    this.next = slot;
    if (slot === Number.POSITIVE_INFINITY) return;
    const delayMs = Math.max(0, slot * slotMs - this.clock.monotonicMs());
    this.timer = this.timers.after(delayMs, () => this.wake());
  }

  private wake(): void {
    const nowMs = this.clock.monotonicMs();
    const due: Sleeper[] = [];
    for (const [slot, there] of this.slots) {
      if (slot * slotMs > nowMs) continue;
      due.push(...there);
      this.slots.delete(slot);
    }
    for (const sleeper of due) this.slotOf.delete(sleeper);
    for (const sleeper of due) {
      if (sleeper.dueMs <= nowMs) sleeper.tick();
      this.set(sleeper);
    }
    this.wakeAt(Math.min(Number.POSITIVE_INFINITY, ...this.slots.keys()));
  }

  close(): void {
    this.timer?.clear();
    this.timer = undefined;
    this.slots.clear();
    this.slotOf.clear();
  }
}
