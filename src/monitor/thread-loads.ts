/** The load of the main thread and of each I/O worker. */
import type { MonitorContext } from './context.ts';
import type { Labels, MetricsText } from './metrics-text.ts';

export interface ThreadLoad {
  readonly name: string;
  readonly busyMs: number;
  /** Undefined for the main thread. */
  readonly connections: number | undefined;
}

export function threadLoads(
  context: Pick<MonitorContext, 'process' | 'workerLoads'>,
): ThreadLoad[] {
  const workers = (context.workerLoads?.() ?? []).map(({ busyMs, connections }, i) => ({
    name: `io-${i + 1}`,
    busyMs,
    connections,
  }));
  return [
    { name: 'main', busyMs: context.process.busyMs?.() ?? 0, connections: undefined },
    ...workers,
  ];
}

export function addThreads(text: MetricsText, context: MonitorContext, labels: Labels): void {
  for (const { name, busyMs, connections } of threadLoads(context)) {
    const named: Labels = [...labels, ['thread', name]];
    text.add('tnatsd_thread_busy_seconds_total', busyMs / 1000, named);
    if (connections === undefined) continue;
    text.add('tnatsd_thread_connections', connections, named);
  }
}
