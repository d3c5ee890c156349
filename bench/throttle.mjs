// Holds processes to a share of a core, as a container's quota does: one that has used more is stopped until it has not.
import { readFileSync } from 'node:fs';

const lookEveryMs = 10;
/** What a process may use at once: its share of this. */
const periodMs = 100;
const clockTickMs = 10;

/** Of all its threads; undefined: it has ended, or this is no Linux. */
function cpuMsOf(pid) {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ');
    return (Number(fields[11]) + Number(fields[12])) * clockTickMs;
  } catch {
    return undefined;
  }
}

function signal(pid, name) {
  try {
    process.kill(pid, name);
  } catch {
    // It has ended.
  }
}

/** `pids` names the caller's own children that are to run now. Returns what ends it. */
export function throttle(pids, share) {
  const accounts = new Map();
  const look = (pid) => {
    const cpuMs = cpuMsOf(pid);
    if (cpuMs === undefined) return;
    const atMs = performance.now();
    const last = accounts.get(pid) ?? { cpuMs, atMs, creditMs: 0 };
    const earnedMs = (atMs - last.atMs) * share - (cpuMs - last.cpuMs);
    const creditMs = Math.min(last.creditMs + earnedMs, periodMs * share);
    accounts.set(pid, { cpuMs, atMs, creditMs });
    signal(pid, creditMs < 0 ? 'SIGSTOP' : 'SIGCONT');
  };
  const timer = setInterval(() => pids().forEach(look), lookEveryMs);
  return () => {
    clearInterval(timer);
    for (const pid of pids()) signal(pid, 'SIGCONT');
  };
}
