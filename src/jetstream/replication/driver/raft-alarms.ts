/**
 * Wakes thousands of Raft groups when they are due, with one timer. Who hears its leader is due later than it was, every
 * second: that moves nothing here. When the old time has come it is asked again.
 */
import type { Clock, Scheduler, Timer, Timers } from '../../../platform/clock.ts';
import { turnBudgetsMs } from '../../../platform/turn-budgets.ts';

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
  private readonly time: { clock: Clock; timers: Timers; scheduler: Scheduler };
  private readonly slots = new Map<number, Set<Sleeper>>();
  private readonly slotOf = new Map<Sleeper, number>();
  /** Those whose slot has come, and that wait for the next turn. */
  private readonly due = new Set<Sleeper>();
  private timer: Timer | undefined;
  private next = Number.POSITIVE_INFINITY;

  constructor(time: RaftAlarms['time']) {
    this.time = time;
  }

  /** To be called after everything that may make it due earlier. */
  set(sleeper: Sleeper): void {
    const step = sleeper.leads ? heartbeatSlots : 1;
    const slot = Math.ceil(sleeper.dueMs / slotMs / step) * step;
    const known = this.slotOf.get(sleeper);
    if (slot === Number.POSITIVE_INFINITY || (known !== undefined && known <= slot)) return;
    if (this.due.size > 0 && this.due.has(sleeper)) return;
    this.forget(sleeper);
    const there = this.slots.get(slot);
    if (there === undefined) this.slots.set(slot, new Set([sleeper]));
    else there.add(sleeper);
    this.slotOf.set(sleeper, slot);
    if (slot < this.next) this.wakeAt(slot);
  }

  forget(sleeper: Sleeper): void {
    const slot = this.slotOf.get(sleeper);
    this.due.delete(sleeper);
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
    const delayMs = Math.max(0, slot * slotMs - this.time.clock.monotonicMs());
    this.timer = this.time.timers.after(delayMs, () => this.wake());
  }

  private wake(): void {
    const nowMs = this.time.clock.monotonicMs();
    const isBehind = this.due.size > 0;
    for (const [slot, there] of this.slots) {
      if (slot * slotMs > nowMs) continue;
      this.slots.delete(slot);
      for (const sleeper of there) {
        this.slotOf.delete(sleeper);
        this.due.add(sleeper);
      }
    }
    if (!isBehind) this.tickDue();
    this.wakeAt(Math.min(Number.POSITIVE_INFINITY, ...this.slots.keys()));
  }

  /** A slow server that ticked them all at once would read nothing for seconds, and take the others for dead. */
  private tickDue(): void {
    const { clock, scheduler } = this.time;
    const nowMs = clock.monotonicMs();
    const untilMs = (scheduler.fineMs?.() ?? 0) + turnBudgetsMs.raftTimers;
    for (const sleeper of this.due) {
      if ((scheduler.fineMs?.() ?? 0) >= untilMs) {
        scheduler.yieldThen(() => this.tickDue());
        return;
      }
      if (sleeper.dueMs <= nowMs) sleeper.tick();
      if (this.due.delete(sleeper)) this.set(sleeper);
    }
  }

  close(): void {
    this.timer?.clear();
    this.timer = undefined;
    this.slots.clear();
    this.slotOf.clear();
    this.due.clear();
  }
}
