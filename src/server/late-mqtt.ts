import type { MqttListener } from './mqtt-listener.ts';

/** MQTT is loaded by servers that speak it. */
export async function createMqttListener(
  ...parts: ConstructorParameters<typeof MqttListener>
): Promise<MqttListener> {
  const module = await import('./mqtt-listener.ts');
  return new module.MqttListener(...parts);
}
