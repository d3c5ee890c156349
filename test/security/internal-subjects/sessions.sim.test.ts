/** What a leaf node sends on the subjects of MQTT sessions reaches other leaf nodes, and no JetStream that it cannot share. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wayHash } from '../../../src/cluster/gateway/remote-cluster.ts';
import { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { placeStream } from '../../replication/links/hub-stories.ts';
import { subjectsOf } from './samples.ts';
import { leafListener, rawLeafAt } from './sim-hub.ts';

const subjects = subjectsOf('sessionSharers');

/** n1 and n2 have JetStream, and n3 has none. n4 has none either, and is another cluster. */
async function start(jetstream = ''): Promise<SimJsCluster> {
  const cluster = new SimJsCluster({ own: () => leafListener, jetstream });
  const far = cluster.add();
  for (const node of cluster.nodes) node.config += 'gateway { name: C, port: 7222 }\n';
  for (const node of [cluster.node('n3'), far])
    node.config = node.config.replace(/^jetstream \{[^}]*\}/m, '');
  far.config = far.config
    .replace(/^cluster \{[^}]*\}/m, '')
    .replace('name: C,', 'name: D, gateways: [{ name: C, url: "nats://10.0.0.1:7222" }],');
  await cluster.startAll();
  await placeStream(cluster, cluster.client(), '$MQTT_sess', { subjects: ['$MQTT.sess.>'] });
  await cluster.sleep(3000);
  return cluster;
}

const records = async (cluster: SimJsCluster): Promise<number> =>
  (await cluster.client().api('STREAM.INFO.$MQTT_sess')).state.messages;

test('a leaf node reaches no session by way of a server without JetStream, or of another cluster', async () => {
  const cluster = await start();
  const heard: string[] = [];
  for (const node of cluster.nodes) {
    const spy = cluster.client(node);
    for (const subject of subjects) spy.subscribe(subject, () => heard.push(subject));
  }
  const wayTo = ({ program }: SimJsNode): string =>
    `_GR_.${wayHash('C')}.${wayHash(program!.server.identity.serverId)}.`;
  const ways = ['', ...cluster.nodes.slice(0, 3).map(wayTo)];
  const leafs = cluster.nodes.map((node) => rawLeafAt(cluster, node));
  await cluster.sleep(500);
  for (const leaf of leafs) {
    for (const subject of subjects) {
      for (const way of ways) leaf.publish(way + subject, 'x');
      leaf.publish('$SYS.REQ.ACCOUNT.PING.STATZ', '', { reply: subject });
    }
  }
  await cluster.sleep(2000);
  assert.deepEqual([heard, await records(cluster)], [[], 0]);
});

test('with a domain, a leaf node reaches the sessions by way of each server', async () => {
  const cluster = await start('domain: hub');
  for (const node of cluster.nodes) rawLeafAt(cluster, node).publish('$MQTT.sess.hub.a', 'x');
  await cluster.sleep(1000);
  assert.equal(await records(cluster), 4);
});

test('the sessions of two leaf nodes pass through a cluster that has its own, and nothing is logged', async () => {
  const cluster = await start();
  const members = cluster.nodes.slice(0, 3);
  const heard = members.map((node) => {
    const seen: string[] = [];
    const leaf = rawLeafAt(cluster, node, { name: `at_${node.name}` });
    for (const subject of subjects) leaf.subscribe(subject, () => seen.push(subject));
    return seen;
  });
  for (const node of members) {
    const sender = rawLeafAt(cluster, node, { name: `from_${node.name}` });
    await cluster.sleep(500);
    for (const subject of subjects) sender.publish(subject, 'x');
    await cluster.sleep(500);
    for (const seen of heard) assert.deepEqual(seen.splice(0), subjects);
  }
  assert.equal(await records(cluster), 0);
  assert.doesNotMatch(cluster.nodes.flatMap(({ log }) => log).join('\n'), /Dropped a message/);
});
