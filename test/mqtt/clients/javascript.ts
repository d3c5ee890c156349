/** MQTT.js in ordinary use. */
import assert from 'node:assert/strict';
import { connect, type IClientOptions, type IPublishPacket } from 'mqtt';
import type { Cleanup } from '../../conformance/spawned-server.ts';
import { eventually } from '../../patience.ts';
import type { Version } from '../harness/packets.ts';

export async function useMqttJs(
  t: Cleanup,
  url: string,
  protocolVersion: Version,
  name: string,
): Promise<void> {
  const topic = `${name}/a`;
  const received: IPublishPacket[] = [];
  const open = async (options: IClientOptions) => {
    const client = connect(url, { protocolVersion, reconnectPeriod: 0, ...options });
    t.after(() => void client.end(true));
    client.on('message', (_topic, _payload, packet) => received.push(packet));
    await eventually('CONNACK', () => client.connected);
    return client;
  };
  const gets = async (...expected: [payload: string, qos: number, retain: boolean]) => {
    const packet = await eventually(expected[0], () => received.shift());
    assert.deepEqual(
      [packet.topic, `${packet.payload}`, packet.qos, packet.retain],
      [topic, ...expected],
    );
    return packet;
  };
  const lasting = { clientId: name, clean: false, properties: { sessionExpiryInterval: 600 } };
  const sensor = await open({
    autoAssignTopicAlias: true,
    will: { topic, payload: 'gone', qos: 1 },
  });
  const app = await open(lasting);
  await sensor.publishAsync(topic, 'state', { qos: 1, retain: true });
  await app.subscribeAsync(`${name}/#`, { qos: 2 });
  await gets('state', 1, true);
  for (const qos of [2, 1, 0] as const) {
    for (let n = 0; n < 15; n++) sensor.publish(topic, `${n}`, { qos });
    for (let n = 0; n < 15; n++) await gets(`${n}`, qos, false);
  }
  await app.endAsync();
  await sensor.publishAsync(topic, 'away', { qos: 2, properties: { contentType: 'text/plain' } });
  await open(lasting);
  assert.equal(
    (await gets('away', 2, false)).properties?.contentType,
    protocolVersion === 5 ? 'text/plain' : undefined,
  );
  sensor.stream.destroy();
  await gets('gone', 1, false);
}
