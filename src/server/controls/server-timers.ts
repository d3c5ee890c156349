/** The timers and the scheduler of one run of a test server. They tell whether it is busy, and they can all be ended at once. */
import type { Scheduler, Timer, Timers } from '../../platform/clock.ts';
import { nodeScheduler, nodeTimers } from '../../platform/node/node-timers.ts';

/** Up to this, a timer paces work that is under way, such as the proposals that gather for a Raft entry. */
const pacingMs = 5;

interface Running {
  readonly timer: Timer;
  readonly callback: () => void;
  readonly kind: 'plain' | 'pacing' | 'wall' | 'overdue';
}

export class ServerTimers implements Timers {
  readonly scheduler: Scheduler = {
    ...nodeScheduler,
    endOfTurn: (callback) => nodeScheduler.endOfTurn(this.counted(callback)),
    yieldThen: (callback) => nodeScheduler.yieldThen(this.counted(callback)),
  };
  private readonly running = new Set<Running>();
  private scheduled = 0;
  private isEnded = false;

  /** Something is about to run. */
  get isBusy(): boolean {
    return this.scheduled > 0 || this.ofKind('pacing').length > 0;
  }

  get hasOverdue(): boolean {
    return this.ofKind('overdue').length > 0;
  }

  readonly after = (delayMs: number, callback: () => void): Timer =>
    this.once(delayMs, callback, delayMs <= pacingMs ? 'pacing' : 'plain');

  readonly onWallClock = (delayMs: number, callback: () => void, isOverdue: boolean): Timer =>
    this.once(delayMs, callback, isOverdue ? 'overdue' : 'wall');

  readonly every = (intervalMs: number, callback: () => void): Timer =>
    this.add({ timer: nodeTimers.every(intervalMs, callback), callback, kind: 'plain' });

  /** Fires the timers of the wall clock now: all of them, or those whose time has come. */
  fireWallTimers(which: 'all' | 'overdue'): void {
    const due = [...this.ofKind('overdue'), ...(which === 'all' ? this.ofKind('wall') : [])];
    for (const one of due) this.fire(one);
  }

  end(): void {
    this.isEnded = true;
    for (const { timer } of this.running) timer.clear();
    this.running.clear();
  }

  private ofKind(kind: Running['kind']): Running[] {
    return [...this.running].filter((one) => one.kind === kind);
  }

  private once(delayMs: number, callback: () => void, kind: Running['kind']): Timer {
    const one: Running = { timer: nodeTimers.after(delayMs, () => this.fire(one)), callback, kind };
    return this.add(one);
  }

  /** An earlier callback may have cleared it. */
  private fire(one: Running): void {
    one.timer.clear();
    if (this.running.delete(one)) one.callback();
  }

  private add(one: Running): Timer {
    if (this.isEnded) one.timer.clear();
    else this.running.add(one);
    return {
      clear: () => {
        one.timer.clear();
        this.running.delete(one);
      },
    };
  }

  private counted(callback: () => void): () => void {
    this.scheduled++;
    return () => {
      this.scheduled--;
      if (!this.isEnded) callback();
    };
  }
}
