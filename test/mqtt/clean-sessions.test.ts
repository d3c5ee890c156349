/** When a server that is alone stores the record of a clean session. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { SimDevices, withMqtt } from './harness/sim-devices.ts';

async function start() {
  const cluster = await SimJsCluster.alone(withMqtt);
  const devices = new SimDevices(cluster);
  const stateOf = async (stream: string) => (await devices.api(`STREAM.INFO.${stream}`)).state;
  return { cluster, devices, node: cluster.nodes[0]!, stateOf };
}

test('a short clean session stores nothing, and a longer one is shown with its filters', async () => {
  const { cluster, devices, node, stateOf } = await start();
  const brief = await devices.connect(node, { clientId: 'brief' });
  await devices.hears(brief.subscribe('a', 0), 'suback');
  brief.send({ cmd: 'disconnect' });
  await cluster.sleep(2000);
  assert.equal((await stateOf('$MQTT_sess')).last_seq, 0);
  const device = await devices.connect(node, { clientId: 'long' });
  await devices.hears(device.subscribe('b', 0), 'suback');
  await cluster.sleep(1000);
  const { message } = await devices.api('STREAM.MSG.GET.$MQTT_sess', { seq: 1 });
  assert.deepEqual(JSON.parse(atob(message.data)).subs, { b: 0 });
  device.send({ cmd: 'disconnect' });
  await cluster.sleep(1000);
  assert.equal((await stateOf('$MQTT_sess')).messages, 0);
});

test('a crash right after the connect leaves no consumer and no message of QoS 2 behind', async () => {
  const { cluster, devices, node, stateOf } = await start();
  const subscriber = await devices.connect(node, { clientId: 'subscriber' });
  const publisher = await devices.connect(node, { clientId: 'publisher' });
  await devices.hears(subscriber.subscribe('a', 1), 'suback');
  publisher.publish('b', 'x', 2);
  await devices.hears(publisher, 'pubrec');
  await node.kill();
  await node.start();
  await cluster.sleep(10_000);
  assert.equal((await stateOf('$MQTT_qos2in')).messages, 0);
  assert.equal((await stateOf('$MQTT_msgs')).consumer_count, 0);
});
