/** Which consumers are readers. Pure. */
import { internalRowOf, isClosed } from '../../../subject/find-internal.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import { isReaderLike } from '../../config/consumer-rules.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import { consumerReplicas } from '../place/peer-sets.ts';

/** A position in the stream is all the state that such a consumer has. */
export function isReaderConfig(config: ConsumerConfig, stream: StreamConfig): boolean {
  return (
    stream.retention === 'limits' &&
    isReaderLike(config) &&
    config.priority_groups === undefined &&
    config.num_replicas <= stream.num_replicas &&
    consumerReplicas(config, stream) === 1 &&
    // Servers replace the consumers that they make for themselves.
    !stream.name.startsWith('$MQTT') &&
    !isClosed(internalRowOf(config.deliver_subject ?? ''))
  );
}
