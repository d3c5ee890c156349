import type { Labels, MetricsText } from './metrics-text.ts';

const names = [
  'connections',
  'connections_v5',
  'unacknowledged_messages',
  'retained_messages',
  'dropped_messages_total',
  'oversized_messages_total',
  'expired_messages_total',
  'takeovers_total',
] as const;

export type MqttNumbers = Record<(typeof names)[number], number>;

export function addMqtt(text: MetricsText, numbers: MqttNumbers | undefined, labels: Labels): void {
  if (numbers === undefined) return;
  for (const name of names) text.add(`tnatsd_mqtt_${name}`, numbers[name], labels);
}
