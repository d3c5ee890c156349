/** Holds servers to a share of a core, as a container's quota does: one that has used more is stopped until it has not. */
import { readFileSync } from 'node:fs';
import type { ProcessJsNode } from '../harness/process-js-cluster.ts';

const lookEveryMs = 10;
/** What a process may use at once: its share of this. */
const periodMs = 100;
const clockTickMs = 10;

/** Of all its threads; undefined: it has ended, or this is no Linux. */
function cpuMsOf(pid: number): number | undefined {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
    return (Number(fields[11]) + Number(fields[12])) * clockTickMs;
  } catch {
    return undefined;
  }
}

/** Returns what ends it. */
export function throttle(nodes: readonly ProcessJsNode[], share: number): () => void {
  const accounts = new Map<number, { cpuMs: number; atMs: number; creditMs: number }>();
  const look = ({ target, isPaused }: ProcessJsNode): void => {
    const cpuMs = target && cpuMsOf(target.pid);
    if (target === undefined || cpuMs === undefined) return;
    const atMs = performance.now();
    const last = accounts.get(target.pid) ?? { cpuMs, atMs, creditMs: 0 };
    const earnedMs = (atMs - last.atMs) * share - (cpuMs - last.cpuMs);
    const creditMs = Math.min(last.creditMs + earnedMs, periodMs * share);
    accounts.set(target.pid, { cpuMs, atMs, creditMs });
    if (!isPaused) target.signal(creditMs < 0 ? 'SIGSTOP' : 'SIGCONT');
  };
  const timer = setInterval(() => nodes.forEach(look), lookEveryMs);
  return () => {
    clearInterval(timer);
    for (const { target, isPaused } of nodes) if (!isPaused) target?.signal('SIGCONT');
  };
}
