/**
 * The timers and clocks of the process, as they were when the library was loaded. Test runners replace the global ones with fakes,
 * and a server that used those would stand still. Nothing else in the server may use the global ones.
 */
import * as hooks from 'node:perf_hooks';
import * as timers from 'node:timers';

export const { clearTimeout, setImmediate, setInterval, setTimeout } = timers;
export const { performance } = hooks;

/**
 * Jest can install its fakes before anything is loaded, and marks them. A new context has a `Date` of its own, but costs a
 * millisecond. Another replacement of `Date.now` from before the start, such as a preloaded clock that is ahead, is used as it is.
 */
export const wallClockMs: () => number =
  'isFake' in Date
    ? (process.getBuiltinModule('node:vm').runInNewContext('Date.now') as () => number)
    : Date.now;
