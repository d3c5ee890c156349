// What a server process costs, as Linux reports it.
import { readFileSync, writeFileSync } from 'node:fs';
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

/** Waits until the process is idle, so that work which it does after a response counts too. */
export async function rest(pid) {
  for (const endMs = performance.now() + restPatienceMs; performance.now() < endMs; ) {
    const beforeMs = cpuMsOf(pid);
    await sleep(quietMs);
    if (cpuMsOf(pid) - beforeMs <= clockTickMs) return;
  }
}
