/** A publisher's messages with QoS 2 keep their order in a cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Router } from '../../src/mqtt/inbound/router.ts';
import { JsClient } from '../../src/mqtt/stored/js-client.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import type { TimedDevice } from '../sim/timing/timed-device.ts';
import { kept } from './harness/packets.ts';
import { isClosed, SimDevices, withMqtt } from './harness/sim-devices.ts';

/** The sensor has three messages that wait for their PUBRELs. */
async function start() {
  const cluster = await SimJsCluster.start(withMqtt);
  const devices = new SimDevices(cluster);
  const node = cluster.node('n1');
  const reader = await devices.connect(node, kept('reader'));
  await devices.hears(reader.subscribe('t', 1), 'suback');
  const sensor = await devices.connect(node, kept('sensor'));
  const ids = [...'abc'].map((payload) => sensor.publish('t', payload, 2));
  await cluster.until('the PUBRECs', () => sensor.heard('pubrec').length === 3);
  const release = async (device: TimedDevice, pauseMs: number): Promise<void> => {
    for (const messageId of ids) {
      device.send({ cmd: 'pubrel', messageId });
      await cluster.sleep(pauseMs);
    }
  };
  const read = async (): Promise<string> => {
    await cluster.sleep(2000);
    return reader
      .heard('publish')
      .map(({ payload }) => payload)
      .join('');
  };
  return { cluster, devices, node, sensor, release, read };
}

test('no released message passes a lost one, and NATS subscribers get each once', async (t) => {
  const { cluster, devices, node, sensor, release, read } = await start();
  const subscriber = cluster.client(node);
  const heard = subscriber.collect('t');
  await subscriber.flush();
  const client = JsClient.prototype as unknown as { send(): boolean };
  t.mock.method(client, 'send', () => true, { times: 1 });
  await release(sensor, 100);
  await cluster.until('the close', () => isClosed(sensor), 30_000);
  await release(await devices.connect(node, kept('sensor')), 100);
  assert.deepEqual([await read(), heard.map(({ payload }) => payload).join('')], ['abc', 'abc']);
});

test('no released message passes one of its round that waits for a subscriber', async (t) => {
  const { cluster, sensor, release, read } = await start();
  for (const { disk } of cluster.nodes) disk.costMs = { read: 0, sync: 60 };
  const subscribing = [undefined, new Promise(() => {})];
  t.mock.method(Router.prototype, 'subscribingTo', () => subscribing.shift());
  await release(sensor, 5);
  assert.equal(await read(), 'abc');
});
