/** Time as a parameter: production reads the machine, the simulator reads its own clock. */
export interface Clock {
  /** Wall clock in milliseconds since 1970, fractional; may jump. */
  nowMs(): number;
  /** Wall clock in nanoseconds since 1970. */
  nowNs(): bigint;
  /** Milliseconds of a clock that never goes back; for durations. */
  monotonicMs(): number;
  /**
   * How much earlier than `nowMs` the true time may be. Only a cluster's clock has this uncertainty; Infinity means that it does not
   * know the time.
   */
  readonly doubtMs?: number;
  /** The sum of the steps by which a cluster has put this clock back. */
  readonly setBackMs?: number;
  /** Only a test server has it. A deadline was rounded, and a jump that reaches `exactMs` has to reach `roundedMs` too. */
  onRounded?(exactMs: number, roundedMs: number): void;
}

/** The latest time that has certainly been reached. All deletions by age use it. */
export function certainMs(clock: Clock): number {
  return Math.max(0, clock.nowMs() - (clock.doubtMs ?? 0));
}

/** A running timer; `clear` is idempotent. */
export interface Timer {
  clear(): void;
  /** From now on it does not keep the process alive. */
  unref?(): void;
}

/**
 * Tells a test server what a timer is for. One without a kind keeps real time, and nobody waits for it.
 * - `pacing`: a short pause in work that is under way. The controls wait for it.
 * - `deferred`: work that was put off to save effort, and may be done at any time. The controls have it done at once.
 */
export type TimerKind = 'pacing' | 'deferred';

/** A test has moved the wall clock of JetStream ahead. */
export interface Jump {
  readonly ms: number;
  /** When the test last cut off clients or leaders, on that clock. Clients need real time to recover from that. */
  readonly lastFaultMs: number;
}

/**
 * Timers. Callbacks run on the owner loop, never synchronously inside `after`/`every`.
 * A timer keeps the process alive unless its `unref` is called.
 */
export interface Timers {
  after(delayMs: number, callback: () => void, kind?: TimerKind): Timer;
  every(intervalMs: number, callback: () => void): Timer;
  /** Only a test server has it: see `afterWallTime`. */
  onWallClock?(delayMs: number, callback: (jump?: Jump) => void, isOverdue: boolean): Timer;
}

/**
 * A timer for a time of JetStream's wall clock. It fires early when a test moves that clock, so `callback` has to read the clock
 * and start the next timer itself. `isOverdue`: the time has come, and the timer only paces the work.
 */
export function afterWallTime(
  timers: Timers,
  delayMs: number,
  callback: (jump?: Jump) => void,
  isOverdue = false,
): Timer {
  return timers.onWallClock?.(delayMs, callback, isOverdue) ?? timers.after(delayMs, callback);
}

/** Work at the end of the loop turn, after every readable socket was served. */
export interface Scheduler {
  /** Runs `callback` once, in the check phase of this turn. Promises that it resolves may go on only after the later callbacks. */
  endOfTurn(callback: () => void): void;
  /** Runs `callback` soon, after I/O had its chance: long work uses it through `work-turns.ts`. */
  yieldThen(callback: () => void): void;
  /** A fine clock for the time budget of long work. */
  fineMs?(): number;
  /** How many turns in a row, up to now, have accepted a connection. */
  acceptStreak?(): number;
  /** This turn did work and more may come at once: do not sleep right away. */
  stayAwake?(): void;
}

/** Randomness: `bytes` is cryptographic in production, seeded in the simulator. */
export interface Random {
  /** Uniform in [0, n). Above 2^32, not every number can occur. Fast, not cryptographic. */
  below(n: number): number;
  /** Fresh buffer of n unpredictable bytes. */
  bytes(n: number): Buffer;
}
