/**
 * Ends this process when its event loop spins, and prints the stacks of who does it. A test cannot do that itself: it never gets
 * its turn again. CPU time counts, not time, so that a busy machine is no reason.
 */

import { Worker } from 'node:worker_threads';

const beatEveryMs = 200;
/** The returned function says what is going on, for the report. */
export function watchForSpins(cpuMsMax: number): (what: string) => void {
  const beats = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(new URL('./spin-watch-worker.ts', import.meta.url), {
    execArgv: [],
    workerData: { beats, cpuMsMax },
  });
  worker.unref();
  setInterval(() => Atomics.add(beats, 0, 1), beatEveryMs).unref();
  return (what) => worker.postMessage(what);
}
