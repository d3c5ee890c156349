/** Which consumers are readers, and which of those belong to a client that checks the order of its messages. Pure. */
import { internalRowOf, isClosed } from '../../../subject/find-internal.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import { consumerReplicas } from '../place/peer-sets.ts';

/** A position in the stream is all the state that such a consumer has. */
export function isReaderConfig(config: ConsumerConfig, stream: StreamConfig): boolean {
  return (
    stream.retention === 'limits' &&
    config.ack_policy === 'none' &&
    !config.durable_name &&
    !config.direct &&
    !config.sourcing &&
    config.priority_groups === undefined &&
    config.num_replicas <= stream.num_replicas &&
    consumerReplicas(config, stream) === 1 &&
    // Servers replace the consumers that they make for themselves.
    !stream.name.startsWith('$MQTT') &&
    !isClosed(internalRowOf(config.deliver_subject ?? ''))
  );
}

/**
 * Whether it is configured as the official clients configure a watch or an ordered consumer. Those discard a message whose consumer
 * sequence is not the next one, and start again after the last message that they have taken.
 */
export function isOrdered(name: string, config: ConsumerConfig): boolean {
  if (config.deliver_subject)
    return config.flow_control === true && config.max_deliver === 1 && !config.deliver_group;
  return config.mem_storage === true && config.num_replicas === 1 && /_\d+$/.test(name);
}
