import type { Labels, MetricsText } from './metrics-text.ts';

const metrics = {
  connections: ['gauge', 'connected MQTT clients'],
  connections_v5: ['gauge', 'connected MQTT 5 clients'],
  unacknowledged_messages: [
    'gauge',
    'QoS 1 and 2 messages that connected clients have not acknowledged',
  ],
  retained_messages: ['gauge', 'retained messages in the accounts that use MQTT on this server'],
  dropped_messages_total: ['counter', 'messages that were dropped because of max_queued_messages'],
  oversized_messages_total: ['counter', 'messages that were dropped because of max_payload'],
  expired_messages_total: ['counter', 'stored messages that were removed because they expired'],
  takeovers_total: [
    'counter',
    'connections that were closed because their client id connected again',
  ],
} as const;

export type MqttNumbers = Record<keyof typeof metrics, number>;

export function addMqtt(text: MetricsText, numbers: MqttNumbers | undefined, labels: Labels): void {
  if (numbers === undefined) return;
  for (const [name, [type, help]] of Object.entries(metrics)) {
    text.add(`tnatsd_mqtt_${name}`, type, help, numbers[name as keyof MqttNumbers], labels);
  }
}
