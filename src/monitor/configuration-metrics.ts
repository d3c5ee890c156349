/** In /metrics: whether the last reload worked, and when the loaded certificates expire. */
import type { MonitorContext } from './context.ts';
import type { Labels, MetricsText } from './metrics-text.ts';

export function addConfiguration(text: MetricsText, context: MonitorContext, labels: Labels): void {
  text.add(
    'tnatsd_config_last_reload_successful',
    Number(context.reloadFailedMs === undefined),
    labels,
  );
  for (const { block, option, file, endMs } of context.certificates?.() ?? []) {
    text.add('tnatsd_certificate_expiry_timestamp_seconds', endMs / 1000, [
      ...labels,
      ['block', block],
      ['option', option],
      ['file', file],
    ]);
  }
}
