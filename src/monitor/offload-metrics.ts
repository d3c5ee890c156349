import type { OffloadStatus } from '../jetstream/local/offloaded-stream.ts';
import type { OffloadService } from '../store/offload/offload-service.ts';
import type { Labels, MetricsText } from './metrics-text.ts';

export function addOffload(
  text: MetricsText,
  { requests, reads, cacheBytes }: OffloadService,
  labels: Labels,
): void {
  const count = (name: string, help: string, value: number, more: Labels = []): void =>
    text.add(`tnatsd_offload_${name}_total`, 'counter', help, value, [...labels, ...more]);
  for (const [key, value] of requests) {
    const [method = '', status = ''] = key.split(' ');
    count('requests', 'Requests to the bucket', value, [
      ['method', method],
      ['status', status],
    ]);
  }
  count('reads', 'Times that a reader has waited for the bucket', reads.count);
  count('read_seconds', 'Time that readers have waited for the bucket', reads.ms / 1000);
  text.add(
    'tnatsd_offload_cache_bytes',
    'gauge',
    'Memory of the messages that were fetched from the bucket',
    cacheBytes,
    labels,
  );
}

export function addOffloadedStream(text: MetricsText, status: OffloadStatus, labels: Labels): void {
  const add = (name: string, help: string, value: number): void =>
    text.add(`tnatsd_offload_${name}_bytes`, 'gauge', help, value, labels);
  add('local', 'Size of the blocks of the stream on disk', status.localBytes);
  add('offloaded', 'Size of the messages that are only in the bucket', status.offloadedBytes);
  add('waiting', 'Size of the messages that are not uploaded yet', status.waitingBytes);
  add('budget', 'Most that its messages without a stub may take on disk', status.budgetBytes);
  add('bucket', 'Size of the objects of the stream', status.bucketBytes);
}
