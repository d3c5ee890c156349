/** Lets code wait until something is true, without polling: whoever may have made it true calls `notify`. */
import type { Scheduler, Timers } from '../../platform/clock.ts';
import { startWait } from '../../platform/waits.ts';

interface Waiter {
  isTrue(): boolean;
  end(isTrue: boolean): void;
}

export class Condition {
  private readonly time: { readonly timers: Timers; readonly scheduler: Scheduler };
  /** Created for the first waiter, because most of the thousands of groups never have one. */
  private waiters: Set<Waiter> | undefined = undefined;
  private state: 'idle' | 'notified' | 'closed' = 'idle';

  constructor(time: Condition['time']) {
    this.time = time;
  }

  /** Resolves with whether it has come true in time, and before `close`. */
  until(isTrue: () => boolean, withinMs: number): Promise<boolean> {
    if (isTrue()) return Promise.resolve(true);
    if (this.state === 'closed') return Promise.resolve(false);
    const waiters = (this.waiters ??= new Set());
    const { result, end } = startWait(this.time.timers, withinMs, isTrue, () =>
      waiters.delete(waiter),
    );
    const waiter: Waiter = { isTrue, end };
    waiters.add(waiter);
    return result;
  }

  /** Hot. The waiters' conditions are checked once, at the end of the turn. */
  notify(): void {
    const { waiters } = this;
    if (waiters === undefined || waiters.size === 0 || this.state !== 'idle') return;
    this.state = 'notified';
    this.time.scheduler.endOfTurn(() => {
      if (this.state === 'notified') this.state = 'idle';
      for (const waiter of waiters) if (waiter.isTrue()) waiter.end(true);
    });
  }

  /** Ends all waits and their timers, because nothing will change any more. */
  close(): void {
    this.state = 'closed';
    for (const waiter of this.waiters ?? []) waiter.end(waiter.isTrue());
  }
}
