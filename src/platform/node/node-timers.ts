import { activity } from '../activity.ts';
import type { Scheduler, Timer, Timers } from '../clock.ts';
import { Wakefulness } from '../wakefulness.ts';
import { clearTimeout, performance, setImmediate, setInterval, setTimeout } from './real-time.ts';

/** Longer delays overflow setTimeout, which would then fire at once. */
const LONGEST_DELAY_MS = 2 ** 31 - 1;

/** A delay of any length: what exceeds one `setTimeout` is waited for in pieces. */
class LongTimer implements Timer {
  private handle: NodeJS.Timeout | undefined;
  private remainingMs: number;
  private readonly callback: () => void;

  constructor(delayMs: number, callback: () => void) {
    this.remainingMs = delayMs;
    this.callback = callback;
    this.arm();
  }

  clear(): void {
    clearTimeout(this.handle);
  }

  private arm(): void {
    const piece = Math.min(this.remainingMs, LONGEST_DELAY_MS);
    this.handle = setTimeout(() => {
      this.remainingMs -= piece;
      if (this.remainingMs > 0) this.arm();
      else this.callback();
    }, piece);
  }
}

/** An interval of any length. */
class LongInterval implements Timer {
  private timer: LongTimer;

  constructor(intervalMs: number, callback: () => void) {
    const fire = () => {
      this.timer = new LongTimer(intervalMs, fire);
      callback();
    };
    this.timer = new LongTimer(intervalMs, fire);
  }

  clear(): void {
    this.timer.clear();
  }
}

class NodeTimer implements Timer {
  private readonly handle: NodeJS.Timeout;

  constructor(handle: NodeJS.Timeout) {
    this.handle = handle;
  }

  unref(): void {
    this.handle.unref();
  }

  clear(): void {
    clearTimeout(this.handle);
  }
}

export const nodeTimers: Timers = {
  after(delayMs, callback) {
    if (delayMs > LONGEST_DELAY_MS) return new LongTimer(delayMs, callback);
    return new NodeTimer(setTimeout(callback, delayMs));
  },
  every(intervalMs, callback) {
    if (intervalMs > LONGEST_DELAY_MS) return new LongInterval(intervalMs, callback);
    return new NodeTimer(setInterval(callback, intervalMs));
  },
};

/** Starts a timer that does not keep the process alive. */
export function afterIfAlive(delayMs: number, callback: () => void): Timer {
  return new NodeTimer(setTimeout(callback, Math.min(delayMs, LONGEST_DELAY_MS)).unref());
}

const wakefulness = new Wakefulness(
  () => performance.now(),
  (callback) => setImmediate(callback),
  () => activity.reads,
);

/** The callbacks that one immediate will run, while more may join them. An immediate for each would cost several times as much. */
let gathering: (() => void)[] | undefined;

function runInOrder(callbacks: readonly (() => void)[]): void {
  // What is asked for from now on belongs to the next turn.
  gathering = undefined;
  let next = 0;
  try {
    while (next < callbacks.length) callbacks[next++]!();
  } finally {
    // One that throws does not take the others with it.
    if (next < callbacks.length) setImmediate(runInOrder, callbacks.slice(next));
  }
}

export const nodeScheduler: Scheduler = {
  endOfTurn(callback) {
    if (gathering === undefined) setImmediate(runInOrder, (gathering = []));
    gathering.push(callback);
  },
  yieldThen(callback) {
    gathering = undefined;
    setImmediate(runInOrder, [callback]);
  },
  fineMs: () => performance.now(),
  acceptStreak: () => activity.acceptStreak,
  stayAwake() {
    wakefulness.stayAwake();
  },
};
