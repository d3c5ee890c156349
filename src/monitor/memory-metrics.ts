/** In /metrics: the limits of memory, and how much the caches may use. */
import { memoryBudget } from '../base/memory-budget.ts';
import type { MonitorContext } from './context.ts';
import type { MetricName } from './metric-rows.ts';
import type { Labels, MetricsText } from './metrics-text.ts';

export function addMemory(text: MetricsText, context: MonitorContext, labels: Labels): void {
  const gauge = (name: MetricName, value: number | undefined): void => {
    if (value !== undefined) text.add(name, value, labels);
  };
  gauge('tnatsd_memory_limit_bytes', context.memoryLimitBytes?.());
  gauge('tnatsd_heap_limit_bytes', context.process.heap?.()?.max);
  gauge('tnatsd_memory_budget_ratio', memoryBudget.fraction);
}
