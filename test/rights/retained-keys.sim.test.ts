/** A reload removes the retained messages that their users may no longer publish. Rights count for that. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDevices, withMqtt } from '../mqtt/harness/sim-devices.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { accountsWith, User } from './world.ts';

test('a retained key stays after a reload as long as a right allows writing it', async () => {
  const accounts = accountsWith({ d1: 'buckets: { b: { write: ["kept", "lost"] } }' });
  const cluster = await SimJsCluster.alone({ ...withMqtt, accounts });
  const [node, admin] = [cluster.nodes[0]!, new User(cluster, 'a')];
  const device = await new SimDevices(cluster).connect(node, { username: 'd1', password: 'd1' });
  const retained = async (): Promise<string[]> => {
    await cluster.sleep(1000);
    const { state } = await admin.api('STREAM.INFO.$MQTT_rmsgs', { subjects_filter: '>' });
    return Object.keys(state.subjects ?? {}).map((subject) => subject.split('.').at(-1)!);
  };
  for (const topic of ['$KV/b/kept', '$KV/b/lost'])
    device.send({ cmd: 'publish', topic, payload: 'on', qos: 0, dup: false, retain: true });
  assert.deepEqual(await retained(), ['kept', 'lost']);
  node.config = node.config.replace(', "lost"', '');
  await node.reload();
  assert.deepEqual(await retained(), ['kept']);
});
