/** In /metrics: the limits of memory, and how much the caches may use. */
import { memoryBudget } from '../base/memory-budget.ts';
import type { MonitorContext } from './context.ts';
import type { Labels, MetricsText } from './metrics-text.ts';

export function addMemory(text: MetricsText, context: MonitorContext, labels: Labels): void {
  const gauge = (name: string, help: string, value: number | undefined): void => {
    if (value !== undefined) text.add(name, 'gauge', help, value, labels);
  };
  gauge(
    'tnatsd_memory_limit_bytes',
    "The smallest of the machine's memory, the container's limit and GOMEMLIMIT.",
    context.memoryLimitBytes?.(),
  );
  gauge('tnatsd_heap_limit_bytes', "The limit of V8's heap.", context.process.heap?.()?.max);
  gauge(
    'tnatsd_memory_budget_ratio',
    'The fraction of their full size that caches and pools may use.',
    memoryBudget.fraction,
  );
}
