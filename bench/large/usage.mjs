// What a server process costs, as Linux reports it.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const clockTickMs = 10;
const quietMs = 250;
const restPatienceMs = 10_000;

/** The processor time of all threads since the start of the process. */
export function cpuMsOf(pid) {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ');
  return (Number(fields[11]) + Number(fields[12])) * clockTickMs;
}

/** The highest resident memory since the start of the process, or since `resetPeak`. */
export function peakMibOf(pid) {
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1]) / 1024;
}

export function resetPeak(pid) {
  writeFileSync(`/proc/${pid}/clear_refs`, '5');
}

/** Makes the system forget the content of all files in a directory. GNU dd does that with `nocache`. */
export function evictFiles(directory) {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) evictFiles(path);
    else if (entry.isFile())
      execFileSync('dd', [
        `of=${path}`,
        'oflag=nocache',
        'conv=notrunc,fdatasync',
        'count=0',
        'status=none',
      ]);
  }
}

/** Waits until the process is idle, so that work which it does after a response counts too. */
export async function rest(pid) {
  for (const endMs = performance.now() + restPatienceMs; performance.now() < endMs;) {
    const beforeMs = cpuMsOf(pid);
    await sleep(quietMs);
    if (cpuMsOf(pid) - beforeMs <= clockTickMs) return;
  }
}
