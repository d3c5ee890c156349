/** Timers that say how a test server is to treat them. In production they are ordinary timers. */
import {
  afterWallTime,
  type Clock,
  type Jump,
  type Timer,
  type TimerKind,
  type Timers,
} from './clock.ts';

/** For a part whose timers are all of one kind. */
export function timersOfKind(timers: Timers, kind: TimerKind): Timers {
  return {
    after: (delayMs, callback) => timers.after(delayMs, callback, kind),
    every: (intervalMs, callback) => timers.every(intervalMs, callback),
  };
}

/**
 * A timer for a duration that a test's jump shortens, while setting the machine's clock does not. `skippedMs` is called at each
 * jump, and returns how much of it counts.
 */
export function afterDuration(
  { clock, timers }: { readonly clock: Clock; readonly timers: Timers },
  delayMs: number,
  callback: () => void,
  skippedMs = (jump: Jump): number => jump.ms,
): Timer {
  if (timers.onWallClock === undefined) return timers.after(delayMs, callback);
  let dueMs = clock.monotonicMs() + delayMs;
  const ring = (jump?: Jump): void => {
    if (jump !== undefined) dueMs -= skippedMs(jump);
    const leftMs = dueMs - clock.monotonicMs();
    if (jump === undefined || leftMs <= 0) callback();
    else timer = afterWallTime(timers, Math.ceil(leftMs), ring);
  };
  let timer = afterWallTime(timers, delayMs, ring);
  return { clear: () => timer.clear() };
}
