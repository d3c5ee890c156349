import type { ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

/**
 * Sends SIGSTOP and returns when the process stands still. The signal alone is not enough: on a busy machine, the threads
 * of the process go on working for many milliseconds, and may answer a request that was sent after it.
 */
export function stopProcess(child: ChildProcess): void {
  if (!child.kill('SIGSTOP') || process.platform !== 'linux') return;
  const deadline = Date.now() + 10_000;
  while (statesOfThreads(child.pid!).some((state) => !'TtZX'.includes(state))) {
    if (Date.now() > deadline) throw new Error(`process ${child.pid} did not stop within 10 s`);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
  }
}

function statesOfThreads(pid: number): string[] {
  return readdirSync(`/proc/${pid}/task`).map((thread) => {
    try {
      const stat = readFileSync(`/proc/${pid}/task/${thread}/stat`, 'latin1');
      return stat.charAt(stat.lastIndexOf(')') + 2);
    } catch {
      // The thread has ended since the listing.
      return 'X';
    }
  });
}
