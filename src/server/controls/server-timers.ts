/** The timers and the scheduler of one run of a test server. They tell whether it is busy, and they can all be ended at once. */
import type { Jump, Scheduler, Timer, TimerKind, Timers } from '../../platform/clock.ts';
import { nodeScheduler, nodeTimers } from '../../platform/node/node-timers.ts';

interface Running {
  readonly timer: Timer;
  readonly callback: (jump?: Jump) => void;
  readonly kind: TimerKind | 'plain' | 'wall' | 'overdue';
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
    return this.scheduled > 0 || this.ofKind('pacing', 'deferred').length > 0;
  }

  get hasOverdue(): boolean {
    return this.ofKind('overdue').length > 0;
  }

  readonly after = (delayMs: number, callback: () => void, kind?: TimerKind): Timer =>
    this.once(delayMs, callback, kind ?? 'plain');

  readonly onWallClock = (
    delayMs: number,
    callback: Running['callback'],
    isOverdue: boolean,
  ): Timer => this.once(delayMs, callback, isOverdue ? 'overdue' : 'wall');

  readonly every = (intervalMs: number, callback: () => void): Timer =>
    this.add({ timer: nodeTimers.every(intervalMs, callback), callback, kind: 'plain' });

  /** Fires all timers of the wall clock. Each finds out for itself whether its time has come. */
  onJump(jump: Jump): void {
    for (const one of this.ofKind('overdue', 'wall')) this.fire(one, jump);
  }

  fireAll(kind: 'overdue' | 'deferred'): void {
    for (const one of this.ofKind(kind)) this.fire(one);
  }

  end(): void {
    this.isEnded = true;
    for (const { timer } of this.running) timer.clear();
    this.running.clear();
  }

  private ofKind(...kinds: Running['kind'][]): Running[] {
    return [...this.running].filter((one) => kinds.includes(one.kind));
  }

  private once(delayMs: number, callback: Running['callback'], kind: Running['kind']): Timer {
    const one: Running = { timer: nodeTimers.after(delayMs, () => this.fire(one)), callback, kind };
    return this.add(one);
  }

  /** An earlier callback may have cleared it. */
  private fire(one: Running, jump?: Jump): void {
    one.timer.clear();
    if (this.running.delete(one)) one.callback(jump);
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
