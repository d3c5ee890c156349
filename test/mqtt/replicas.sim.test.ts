/** How many replicas the streams and consumers of MQTT get. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { streams } from '../../src/mqtt/stored/names.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { kept } from './harness/packets.ts';
import { isClosed, SimDevices, withMqtt } from './harness/sim-devices.ts';

async function replicasOf(devices: SimDevices): Promise<number[]> {
  const counts = new Set<number>();
  for (const name of Object.values(streams))
    counts.add((await devices.api(`STREAM.INFO.${name}`)).config.num_replicas);
  return [...counts];
}

test('three servers give MQTT three replicas, although each lists one route', async () => {
  const cluster = new SimJsCluster(withMqtt);
  const devices = new SimDevices(cluster);
  for (const [index, node] of cluster.nodes.entries()) {
    const other = cluster.nodes[index === 0 ? 1 : 0]!;
    node.config = node.config.replace(/^routes: .*/m, `routes: ["nats://${other.address}:6222"]`);
  }
  await cluster.form();
  await cluster.ready();
  await devices.connect(cluster.node('n2'));
  assert.deepEqual(await replicasOf(devices), [3]);
  await (await cluster.leaderOf(streams.sessions)).kill();
  await devices.connect(cluster.running[0]!, kept('second'));
});

test('the streams get a third replica when a third server joins', async () => {
  const cluster = await SimJsCluster.start({ ...withMqtt, servers: 2 });
  const devices = new SimDevices(cluster);
  await devices.connect(cluster.node('n1'));
  await cluster.sleep(130_000);
  assert.deepEqual(await replicasOf(devices), [2]);
  assert.deepEqual(
    cluster.node('n1').log.filter((line) => line.includes('unable to')),
    [],
  );
  await cluster.add().start();
  await cluster.sleep(20_000);
  assert.deepEqual(await replicasOf(devices), [3]);
});

test('stream_replicas wins; without it, streams and consumers with one replica grow and lose nothing', async () => {
  const cluster = await SimJsCluster.start({
    own: () => 'mqtt { port: 1883, stream_replicas: 1 }',
  });
  const devices = new SimDevices(cluster);
  const sleeper = await devices.connect(cluster.node('n1'), kept('sleeper'));
  await devices.hears(sleeper.subscribe('t', 1), 'suback');
  sleeper.send({ cmd: 'disconnect' });
  await cluster.sleep(20_000);
  assert.deepEqual(await replicasOf(devices), [1]);
  const first = await cluster.leaderOf(streams.messages);
  for (const node of cluster.nodes) {
    node.config = node.config.replace(', stream_replicas: 1', '');
    await node.stop();
  }
  await cluster.startAll();
  const sender = await devices.connect(first);
  const sent = Array.from({ length: 200 }, (_, index) => `${index}`);
  for (const payload of sent) {
    sender.publish('t', payload, 1);
    await cluster.sleep(50);
  }
  await cluster.sleep(10_000);
  assert.deepEqual([await replicasOf(devices), isClosed(sender)], [[3], false]);
  await first.kill();
  const back = await devices.connect(cluster.running[0]!, kept('sleeper'));
  await cluster.until('the queue', () => back.heard().length === sent.length);
  assert.deepEqual(
    back.heard().map(({ payload }) => `${payload}`),
    sent,
  );
});
