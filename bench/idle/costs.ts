/** What the servers of a cluster cost, as Linux reports it. */
import { readFileSync } from 'node:fs';
import type { ProcessJsCluster } from '../../test/replication/harness/process-js-cluster.ts';

const clockTickMs = 10;

export type Figures = (title: string, value: string) => void;

const pidsOf = (cluster: ProcessJsCluster): number[] =>
  cluster.running.map(({ target }) => target!.pid);

/** The processor time of all running servers together. */
export function cpuMsOf(cluster: ProcessJsCluster, threads: 'all' | 'main' = 'all'): number {
  return pidsOf(cluster).reduce((sum, pid) => {
    const path = threads === 'all' ? `/proc/${pid}/stat` : `/proc/${pid}/task/${pid}/stat`;
    const fields = readFileSync(path, 'utf8').split(') ')[1]!.split(' ');
    return sum + (Number(fields[11]) + Number(fields[12])) * clockTickMs;
  }, 0);
}

/** The resident memory of the largest server: now, or at its peak. */
export function memoryOf(cluster: ProcessJsCluster, field: 'VmRSS' | 'VmHWM' = 'VmRSS'): string {
  const sizes = pidsOf(cluster).map((pid) =>
    Number.parseInt(readFileSync(`/proc/${pid}/status`, 'utf8').split(`${field}:`)[1]!, 10),
  );
  return `${Math.round(Math.max(...sizes) / 1024)} MiB`;
}

/** The share of a core that a server takes on average, in percent. */
export async function coreShareOf(cluster: ProcessJsCluster, forMs: number): Promise<number> {
  const beforeMs = cpuMsOf(cluster);
  await cluster.sleep(forMs);
  return (100 * (cpuMsOf(cluster) - beforeMs)) / forMs / cluster.running.length;
}

export async function secondsOf(work: () => Promise<unknown>): Promise<string> {
  const beganMs = performance.now();
  await work();
  return `${((performance.now() - beganMs) / 1000).toFixed(1)} s`;
}
