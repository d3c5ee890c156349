/**
 * The timers and clocks of the process, as they were when the library was loaded. Test runners replace the global ones with fakes,
 * and a server that used those would stand still. Nothing else in the server may use the global ones.
 */
import * as hooks from 'node:perf_hooks';
import * as timers from 'node:timers';

export const { clearTimeout, setImmediate, setInterval, setTimeout } = timers;
export const { performance } = hooks;

/** Jest can install its fakes before anything is loaded. A new context has a `Date` of its own, but costs a millisecond. */
export const wallClockMs: () => number = String(Date.now).includes('[native code]')
  ? Date.now
  : (process.getBuiltinModule('node:vm').runInNewContext('Date.now') as () => number);
