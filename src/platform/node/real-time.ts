/**
 * The timers and clocks of the process, as they were when the library was loaded. Test runners replace the global ones with fakes,
 * and a server that used those would stand still. Nothing else in the server may use the global ones.
 */
import * as hooks from 'node:perf_hooks';
import * as timers from 'node:timers';

export const { clearTimeout, setImmediate, setInterval, setTimeout } = timers;

const isBun = 'bun' in process.versions;

/**
 * Jest can install its fakes before anything is loaded, and marks them. Bun's fakes change what the same functions return. A new
 * context has a `Date` of its own, but costs a millisecond. Another replacement of `Date.now` from before the start, such as a
 * preloaded clock that is ahead, is used as it is. The call has to be inside that context, or Bun's optimizer uses the fake.
 */
export const wallClockMs: () => number =
  isBun || 'isFake' in Date
    ? (process.getBuiltinModule('node:vm').runInNewContext('() => Date.now()') as () => number)
    : Date.now;

type Performance = Pick<typeof hooks.performance, 'now' | 'timeOrigin'> &
  Partial<typeof hooks.performance>;

export const performance: Performance = isBun ? performanceOfBun() : hooks.performance;

/** Bun's fake timers stop all its monotonic clocks. While they are on, this one takes the forward steps of the wall clock. */
function performanceOfBun(): Performance {
  let wallMs = wallClockMs();
  let steadyMs: number | undefined;
  let sumMs = 0;
  const now = (): number => {
    const wall = wallClockMs();
    const steady = 'clock' in globalThis.setTimeout ? undefined : hooks.performance.now();
    sumMs += Math.max(0, steady && steadyMs ? steady - steadyMs : wall - wallMs);
    wallMs = wall;
    steadyMs = steady;
    return sumMs;
  };
  return { now, timeOrigin: wallMs };
}
