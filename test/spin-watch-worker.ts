/**
 * The thread that watches: spin-watch.ts. Through the inspector it stops the main thread where it is, whether that runs in a
 * loop or in promises that never leave room for anything else.
 */
import { writeSync } from 'node:fs';
import { type Debugger, Session } from 'node:inspector';
import { parentPort, workerData } from 'node:worker_threads';

const { beats, cpuMsMax } = workerData as { beats: Int32Array; cpuMsMax: number };
const lookEveryMs = 500;
const samples = 4;
const betweenSamplesMs = 20;
/** Source maps apply, and whoever awaits stands there, too. */
const stack = '(Error.stackTraceLimit = 40, new Error().stack)';

let what = '';
parentPort?.on('message', (text: string) => {
  what = text;
});

const cpuMs = (): number => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
};

let seenBeats = -1;
let beganMs = 0;
const looking = setInterval(() => {
  const now = Atomics.load(beats, 0);
  if (now !== seenBeats) {
    seenBeats = now;
    beganMs = cpuMs();
  } else if (cpuMs() - beganMs > cpuMsMax) {
    clearInterval(looking);
    tell();
  }
}, lookEveryMs);
/** An answer of the inspector does not keep this thread alive. */
setInterval(() => {}, 1000);

function tell(): void {
  const seconds = Math.round(cpuMsMax / 1000);
  writeSync(2, `spins: nothing else has run for ${seconds} s of CPU time\n${what}\n\n`);
  const session = new Session();
  session.connectToMainThread();
  let left = samples;
  session.on('Debugger.paused', ({ params }) => {
    const { callFrameId } = params.callFrames[0] as Debugger.CallFrame;
    const question = { callFrameId, expression: stack, returnByValue: true };
    session.post('Debugger.evaluateOnCallFrame', question, (_error, answer) => {
      const { result } = answer as Debugger.EvaluateOnCallFrameReturnType;
      const lines = String(result.value).split('\n').slice(2);
      writeSync(2, `${lines.join('\n')}\n\n`);
      if (--left === 0) process.kill(process.pid, 'SIGKILL');
      session.post('Debugger.resume');
    });
  });
  session.post('Debugger.enable');
  // Again and again: one that comes before the main thread has gone on is ignored.
  setInterval(() => session.post('Debugger.pause'), betweenSamplesMs);
}
