import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { SimDevices, withMqtt } from './harness/sim-devices.ts';

test('a filter that is a number can be given up and subscribed again', async () => {
  const cluster = await SimJsCluster.alone(withMqtt);
  const devices = new SimDevices(cluster);
  const device = await devices.connect(cluster.nodes[0]!, { clientId: 'a' });
  await devices.hears(device.subscribe('7', 0), 'suback');
  device.send({ cmd: 'unsubscribe', messageId: 9, unsubscriptions: ['7'] });
  await devices.hears(device, 'unsuback');
  device.publish('7', 'unwanted', 0);
  device.subscribe('7', 0);
  await cluster.sleep(100);
  device.publish('7', 'wanted', 0);
  await cluster.sleep(100);
  assert.equal(device.heard('publish').length, 1);
});
