/** A leaf node as a part of its hub's JetStream, where either side is a nats-server. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import mqtt from 'mqtt';
import { freePort } from '../free-port.ts';
import { ProcessJsCluster, type ProcessJsNode } from './harness/process-js-cluster.ts';
import {
  asHub,
  asLeaf,
  placeStream,
  playExtension,
  untilJoined,
  untilStored,
} from './hub-stories.ts';

type Kind = ProcessJsNode['kind'];

/** The hub runs; the leaf nodes do not. */
async function hubWith(t: TestContext, hubKind: Kind, leafKinds: readonly Kind[]) {
  const cluster = await ProcessJsCluster.prepare(t, [hubKind, hubKind, hubKind, ...leafKinds]);
  const [hub, leafs] = [cluster.nodes.slice(0, 3), cluster.nodes.slice(3)];
  const routesOf = (nodes: ProcessJsNode[]) => nodes.map(({ ports }) => `127.0.0.1:${ports.route}`);
  const hubs: string[] = [];
  for (const node of hub) {
    const routes = JSON.stringify(routesOf(hub).map((route) => `nats://${route}`));
    node.config = node.config.replace(/routes: .*/, `routes: ${routes}`);
    hubs.push(`127.0.0.1:${await freePort()}`);
    asHub(node, hubs.at(-1)!);
  }
  for (const node of leafs)
    asLeaf(
      node,
      leafs.length > 1 ? { hubs, routes: routesOf(leafs) } : { hubs, hint: 'will_extend' },
    );
  await Promise.all(hub.map((node) => node.start()));
  await cluster.ready();
  return { cluster, hub, leafs };
}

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
  const device = async (clientId: string) => {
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
  };
  await leaf.start();
  await untilJoined(cluster, leafs, 4);
  await placeStream(cluster, cluster.client(leaf), 'S', {});
  for (const [round, kind] of (['nats-server', 'tnatsd', 'nats-server'] as const).entries()) {
    await leaf.stop();
    await leaf.start(kind);
    await cluster.until('health', async () => (await leaf.ailment()) === undefined);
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
