import type { OffloadStatus } from '../jetstream/local/offloaded-stream.ts';
import type { OffloadService } from '../store/offload/offload-service.ts';
import type { Labels, MetricsText } from './metrics-text.ts';

export function addOffload(
  text: MetricsText,
  { requests, reads, cacheBytes }: OffloadService,
  labels: Labels,
): void {
  for (const [key, value] of requests) {
    const [method = '', status = ''] = key.split(' ');
    text.add('tnatsd_offload_requests_total', value, [
      ...labels,
      ['method', method],
      ['status', status],
    ]);
  }
  text.add('tnatsd_offload_reads_total', reads.count, labels);
  text.add('tnatsd_offload_read_seconds_total', reads.ms / 1000, labels);
  text.add('tnatsd_offload_cache_bytes', cacheBytes, labels);
}

export function addOffloadedStream(text: MetricsText, status: OffloadStatus, labels: Labels): void {
  text.add('tnatsd_offload_local_bytes', status.localBytes, labels);
  text.add('tnatsd_offload_offloaded_bytes', status.offloadedBytes, labels);
  text.add('tnatsd_offload_waiting_bytes', status.waitingBytes, labels);
  text.add('tnatsd_offload_budget_bytes', status.budgetBytes, labels);
  text.add('tnatsd_offload_bucket_bytes', status.bucketBytes, labels);
}
