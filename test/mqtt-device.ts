/** MQTT.js with a lasting session, for tests that replace one server by another. */
import mqtt, { type MqttClient } from 'mqtt';

export interface Device {
  readonly client: MqttClient;
  readonly received: string[];
}

/** Undefined: it did not get in. */
export async function lastingDevice(port: number, clientId: string): Promise<Device | undefined> {
  const options = {
    clientId,
    clean: false,
    protocolVersion: 4,
    reconnectPeriod: 0,
    manualConnect: true,
  } as const;
  const client = mqtt.connect(`mqtt://127.0.0.1:${port}`, options);
  const received: string[] = [];
  client.on('message', (_topic, payload) => received.push(payload.toString()));
  const isIn = await new Promise((resolve) => {
    client
      .once('connect', () => resolve(true))
      .once('close', () => resolve(false))
      .on('error', () => {});
    client.connect();
  });
  return isIn ? { client, received } : undefined;
}
