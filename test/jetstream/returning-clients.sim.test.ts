/** A watch or an ordered consumer whose connection breaks while its server goes on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { OrderedReader } from '../replication/reads/ordered-reader.ts';
import { addConsumer } from '../replication/steps/peers-world.ts';

async function start(replicas: number) {
  const cluster = await (replicas > 1 ? SimJsCluster.start() : SimJsCluster.alone());
  const client = cluster.client();
  await client.api('STREAM.CREATE.S', { name: 'S', subjects: ['S.*'], num_replicas: replicas });
  await client.store('S.a');
  return { cluster, client };
}

for (const replicas of [1, 3]) {
  for (const mode of ['push', 'pull'] as const) {
    for (const how of ['closes', 'stays open']) {
      test(`a ${mode} reader with ${replicas} replicas gets the last change that was lost with a connection that ${how}`, async () => {
        const { cluster, client } = await start(replicas);
        const options = { stream: 'S', id: 'R', mode };
        const one = await OrderedReader.start(cluster, cluster.nodes[0]!, options);
        await cluster.sleep(100);
        one.goDeaf();
        await client.store('S.a');
        await cluster.sleep(100);
        assert.deepEqual(one.sequences, [1]);
        await one.reconnect(cluster.nodes.at(-1)!, how === 'closes');
        await cluster.sleep(500);
        assert.deepEqual(one.sequences, [1, 2]);
        for (let i = 0; i < 3; i++) await client.store('S.a');
        await cluster.sleep(100);
        assert.deepEqual([one.sequences, one.restarts], [[1, 2, 3, 4, 5], 1]);
      });
    }
  }
}

/** Resolves with a server of another cluster, which shares its JetStream. */
async function formWithGateway(cluster: SimJsCluster): Promise<SimJsNode> {
  const [near, far] = [cluster.nodes.slice(0, 2), cluster.nodes.slice(2)];
  const urls = (nodes: SimJsNode[], port: number): string =>
    JSON.stringify(nodes.map(({ address }) => `nats://${address}:${port}`));
  const all = `{ name: C, urls: ${urls(near, 7222)} }, { name: D, urls: ${urls(far, 7222)} }`;
  for (const node of cluster.nodes) {
    const [name, own] = near.includes(node) ? ['C', near] : ['D', far];
    node.config = node.config
      .replace('name: C', `name: ${name}`)
      .replace(/routes: .*/, `routes: ${urls(own, 6222)}`);
    node.config += `gateway { name: ${name}, listen: "${node.address}:7222", gateways: [${all}] }`;
  }
  await cluster.startAll();
  await cluster.metaLeader();
  return far[0]!;
}

for (const mode of ['push', 'pull'] as const) {
  for (const [place, how] of [
    ['a server without a replica', 'stays open'],
    ['another cluster', 'stays open'],
    ['another cluster', 'closes'],
  ] as const) {
    test(`a ${mode} reader gets the last change if its client returns to ${place}, and the old connection ${how}`, async () => {
      const cluster = new SimJsCluster({ servers: 4 });
      const far = place === 'another cluster' ? await formWithGateway(cluster) : undefined;
      if (far === undefined) await cluster.form();
      const client = cluster.client();
      const config = { name: 'S', subjects: ['S.*'], placement: { cluster: 'C' } };
      const create = async () => (await client.tryApi('STREAM.CREATE.S', config))?.cluster?.leader;
      const host = cluster.node(await cluster.until('a stream', create));
      const node = far ?? cluster.others(host)[0]!;
      await cluster.sleep(100);
      await client.store('S.a');
      const one = await OrderedReader.start(cluster, node, { stream: 'S', id: 'R', mode });
      await cluster.sleep(1500);
      one.goDeaf();
      await client.store('S.a');
      await cluster.sleep(100);
      assert.deepEqual([one.sequences, one.restarts], [[1], 0]);
      await one.reconnect(node, how === 'closes');
      await cluster.sleep(1500);
      assert.deepEqual([one.sequences, one.restarts], [[1, 2], 1]);
    });
  }
}

test('a pull request is ended if its client subscribes again and does not repeat it', async () => {
  const { cluster, client } = await start(1);
  const config = { name: 'R_1', ack_policy: 'none', mem_storage: true, num_replicas: 1 };
  await addConsumer(client, 'S', config);
  const got = client.collect('inbox');
  client.publish('$JS.API.CONSUMER.MSG.NEXT.S.R_1', { batch: 10, expires: 30e9 }, {}, 'inbox');
  await cluster.sleep(100);
  cluster.client().collect('inbox');
  await cluster.sleep(1100);
  assert.equal(got.length, 2);
  assert.match(got[1]!.header, /408 Request Timeout\r\nNats-Pending-Messages: 10\r/);
});

test('an ordered consumer that has lost count and asks for no message gets the usual batch', async () => {
  const { cluster, client } = await start(3);
  for (let i = 0; i < 120; i++) await client.store('S.a');
  const config = { name: 'R_2', ack_policy: 'none', mem_storage: true, num_replicas: 1 };
  await addConsumer(client, 'S', config);
  const got = client.collect('inbox');
  const pull = { batch: 0, max_bytes: 0, idle_heartbeat: 15e9, expires: 30e9 };
  client.publish('$JS.API.CONSUMER.MSG.NEXT.S.R_2', pull, {}, 'inbox');
  await cluster.sleep(1000);
  assert.equal(got.length, 100);
});

test('a consumer that is not ordered repeats nothing for a client that comes back', async () => {
  const { cluster, client } = await start(1);
  const unsubscribe = client.subscribe('plain', () => {});
  await addConsumer(client, 'S', { name: 'R', ack_policy: 'none', deliver_subject: 'plain' });
  await cluster.sleep(100);
  unsubscribe();
  const got = client.collect('plain');
  await cluster.sleep(500);
  assert.deepEqual(got, []);
});
