/** A leaf node as a part of its hub's JetStream, where either side is a nats-server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePort } from '../../free-port.ts';
import { lastingDevice } from '../../mqtt-device.ts';
import { hubWith, type Kind } from '../harness/process-hub.ts';
import type { ProcessJsNode } from '../harness/process-js-cluster.ts';
import { placeStream, playExtension, untilJoined, untilStored } from './hub-stories.ts';

const mixes: [Kind, Kind[]][] = [
  ['nats-server', ['tnatsd']],
  ['tnatsd', ['nats-server', 'tnatsd', 'nats-server']],
];

for (const [hubKind, leafKinds] of mixes) {
  test(`leaf nodes join the meta group of their hub: ${leafKinds.join(', ')} to ${hubKind}`, async (t) => {
    const { cluster, leafs } = await hubWith(t, hubKind, leafKinds);
    await playExtension(cluster, leafs, leafs.length > 1 ? 'EDGE' : 'n4');
  });
}

test('a leaf node that extends its hub is replaced and goes back, with its streams and MQTT sessions', async (t) => {
  const { cluster, leafs } = await hubWith(t, 'nats-server', ['nats-server']);
  const [leaf] = leafs as [ProcessJsNode];
  const port = await freePort();
  leaf.config += `mqtt { listen: "127.0.0.1:${port}" }\n`;
  const device = (clientId: string) => lastingDevice(port, clientId);
  await leaf.start();
  await untilJoined(cluster, leafs, 4);
  await placeStream(cluster, cluster.client(leaf), 'S', {});
  for (const [round, kind] of (['nats-server', 'tnatsd', 'nats-server'] as const).entries()) {
    await leaf.stop();
    await leaf.start(kind);
    await cluster.until('health', async () => (await leaf.healthError()) === undefined);
    assert.equal(await untilStored(cluster, cluster.client(), 'S', `round ${round}`), round + 1);
    const reader = await cluster.until('MQTT', () => device('reader'));
    if (round === 0) await reader.client.subscribeAsync('jobs', { qos: 1 });
    else await cluster.until('the queue', () => reader.received.includes(`job ${round - 1}`));
    await reader.client.endAsync();
    const writer = await cluster.until('MQTT', () => device('writer'));
    await writer.client.publishAsync('jobs', `job ${round}`, { qos: 1 });
    await writer.client.endAsync();
  }
});
