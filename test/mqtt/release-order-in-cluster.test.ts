/** A publisher's messages with QoS 2 keep their order when one is lost on its way to the stream's leader. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JsClient } from '../../src/mqtt/stored/js-client.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import type { TimedDevice } from '../sim/timing/timed-device.ts';
import { kept } from './harness/packets.ts';
import { isClosed, SimDevices, withMqtt } from './harness/sim-devices.ts';

test('no released message passes a lost one', async (t) => {
  const cluster = await SimJsCluster.start(withMqtt);
  const devices = new SimDevices(cluster);
  const node = cluster.node('n1');
  const reader = await devices.connect(node, kept('reader'));
  await devices.hears(reader.subscribe('t', 1), 'suback');
  const sensor = await devices.connect(node, kept('sensor'));
  const ids = [...'abc'].map((payload) => sensor.publish('t', payload, 2));
  await cluster.until('the PUBRECs', () => sensor.heard('pubrec').length === 3);
  const release = async (device: TimedDevice): Promise<void> => {
    for (const messageId of ids) {
      device.send({ cmd: 'pubrel', messageId });
      await cluster.sleep(100);
    }
  };
  t.mock.method(JsClient.prototype as unknown as { send(): boolean }, 'send', () => true, {
    times: 1,
  });
  await release(sensor);
  await cluster.until('the close', () => isClosed(sensor), 30_000);
  await release(await devices.connect(node, kept('sensor')));
  await cluster.sleep(1000);
  assert.equal(
    reader
      .heard('publish')
      .map(({ payload }) => payload)
      .join(''),
    'abc',
  );
});
