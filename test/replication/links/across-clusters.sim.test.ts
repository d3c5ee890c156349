/** What users do in super-clusters, behind leaf nodes and while things move, on slow servers in simulated time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { findingsOf } from '../../dashboard/sim-findings.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { setOption } from '../moves/balance-world.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';
import { settled } from '../steps/peers-world.ts';
import { slow, slowCluster, superCluster } from '../steps/super-cluster.ts';
import { asHub, asLeaf, placeStream } from './hub-stories.ts';

const seeds = [1, 2, 3].slice(0, sampleCount(1, 3));
async function started(cluster: SimJsCluster): Promise<SimJsCluster> {
  await cluster.startAll();
  await cluster.metaLeader();
  return cluster;
}

test('large streams that are created at once go to the cluster that has room', async () => {
  const cluster = await started(superCluster({ jetstream: 'max_file_store: 1GB' }));
  await cluster.sleep(2000);
  const client = cluster.client(cluster.node('n1'));
  const create = (name: string) =>
    client.tryApi(`STREAM.CREATE.${name}`, { name, num_replicas: 2, max_bytes: 700 << 20 });
  const answers = await Promise.all(['A', 'B', 'C'].map(create));
  assert.deepEqual(
    answers.map((one) => one.cluster?.name ?? one.error.err_code),
    ['EAST', 'WEST', 10_005],
  );
});

test('a stopped server does not hold up a drain in another cluster', async () => {
  const cluster = await started(superCluster({}));
  const client = cluster.client(cluster.node('n1'));
  await placeStream(cluster, client, 'S', { num_replicas: 1, placement: { cluster: 'EAST' } });
  await placeStream(cluster, client, 'T', { num_replicas: 2, placement: { cluster: 'WEST' } });
  const node = await cluster.leaderOf('S');
  await cluster.node('n4').stop();
  await setOption([node], 'drain', node.name);
  await settled(cluster, 'S', [node.name === 'n1' ? 'n2' : 'n1']);
});

test('a consumer that is created paused says so, in another cluster too', async () => {
  for (const seed of seeds) {
    const cluster = await started(superCluster({ seed }));
    const client = cluster.client(cluster.node('n1'));
    const advisories = client.collect('$JS.EVENT.ADVISORY.CONSUMER.PAUSE.S.>');
    await placeStream(cluster, client, 'S', { num_replicas: 2, placement: { cluster: 'WEST' } });
    const pause_until = new Date(cluster.platform.time.nowMs() + 60_000).toISOString();
    await addConsumer(client, 'S', 'C', { pause_until });
    await cluster.sleep(2000);
    assert.deepEqual(
      advisories.map(({ payload }) => JSON.parse(payload.toString()).paused),
      [true],
    );
  }
});

test("a leaf cluster's domain is reached from the hub, and from behind a gateway, as soon as it is healthy", async () => {
  for (const seed of seeds) {
    const cluster = superCluster({ seed });
    const hubs = cluster.nodes.slice(0, 2).map(({ address }) => `${address}:7422`);
    for (const [index, listen] of hubs.entries()) asHub(cluster.nodes[index]!, listen);
    await started(cluster);
    const leafs = [cluster.add(), cluster.add(), cluster.add()];
    for (const node of leafs) {
      node.costs = slow;
      asLeaf(node, { hubs, routes: leafs.map(({ address }) => `${address}:6222`) });
      node.config = node.config.replace(/^jetstream \{/m, '$&\ndomain: EDGE');
    }
    await cluster.startAll();
    await cluster.until('their health', () =>
      leafs.every((node) => clusterOf(node.jetstream)?.peers.status.metaError === undefined),
    );
    for (const from of ['n1', 'n4']) {
      const answer = await cluster
        .client(cluster.node(from))
        .ask(`$JS.EDGE.API.STREAM.CREATE.${from}`, { name: from, num_replicas: 3 });
      assert.equal(
        answer?.cluster?.name,
        'EDGE',
        `seed ${seed}, ${from}: ${JSON.stringify(answer)}`,
      );
    }
  }
});

test('a cluster whose servers are all healthy places a stream on all of them', async () => {
  for (let seed = 1; seed <= sampleCount(4, 12); seed++) {
    const cluster = slowCluster({ seed });
    await cluster.startAll();
    const isHealthy = (node: SimJsNode) =>
      clusterOf(node.jetstream)?.peers.status.metaError === undefined;
    while (!cluster.nodes.every(isHealthy)) await cluster.sleep(1);
    await addStream(cluster.client(), 'S');
  }
});

test('an ephemeral consumer with one replica ends when its server is down and leaves the stream', async () => {
  for (const seed of seeds) {
    const cluster = await started(slowCluster({ seed, servers: 4 }));
    const client = cluster.client();
    await placeStream(cluster, client, 'S', { num_replicas: 3 });
    const config = { ack_policy: 'explicit', inactive_threshold: 3600e9 };
    const { name, cluster: group } = await client.api('CONSUMER.CREATE.S', {
      stream_name: 'S',
      config,
    });
    const node = cluster.node(group.leader);
    const admin = cluster.client(cluster.others(node)[0]);
    await node.kill();
    await cluster.sleep(15_000);
    await admin.api('STREAM.PEER.REMOVE.S', { peer: node.name });
    await cluster.sleep(10_000);
    assert.equal((await admin.tryApi(`CONSUMER.INFO.S.${name}`))?.error?.err_code, 10_014);
  }
});

test('a message is delivered max_deliver times over a restart of all servers', async () => {
  for (const seed of seeds) {
    const cluster = await started(slowCluster({ seed }));
    await placeStream(cluster, cluster.client(), 'S', { num_replicas: 3 });
    await addConsumer(cluster.client(), 'S', 'C', { max_deliver: 3, ack_wait: 1e9 });
    await cluster.client().store('S');
    const counts: string[] = [];
    for (let round = 0; round < 4; round++) {
      await cluster.leaderOf('S', 'C');
      for (const { reply } of await cluster.client().fetch('S', 'C', 1, 5000))
        counts.push(reply.split('.')[4]!);
      for (const node of cluster.nodes) await node.stop();
      await cluster.startAll();
    }
    assert.deepEqual(counts, ['1', '2', '3']);
  }
});

test('a mirror has everything after its origin has moved under load', async () => {
  for (const seed of seeds) {
    const cluster = await started(superCluster({ seed }));
    const client = cluster.client(cluster.node('n1'));
    const origin = { name: 'S', num_replicas: 2 };
    await placeStream(cluster, client, 'S', { ...origin, placement: { cluster: 'EAST' } });
    await placeStream(cluster, client, 'M', { num_replicas: 2, mirror: { name: 'S' } });
    for (let i = 0; i < 200; i++) {
      if (i === 20)
        await client.api('STREAM.UPDATE.S', { ...origin, placement: { cluster: 'WEST' } });
      await client.ask('S', 'x', { timeoutMs: 200 });
      await cluster.sleep(20);
    }
    const { state, cluster: group } = await client.api('STREAM.INFO.S');
    assert.equal(group.name, 'WEST');
    await cluster.until(
      'the mirror',
      async () => (await client.tryApi('STREAM.INFO.M'))?.state?.messages === state.messages,
      10_000,
    );
  }
});

async function kindsOn(cluster: SimJsCluster): Promise<string[]> {
  const { findings } = await findingsOf(cluster, cluster.node('n1'));
  return findings.map(({ kind, server }) => `${kind} ${server}`);
}

/** n4 extends the domain of n1 to n3. */
async function withLeafNode(systemRemote = ''): Promise<SimJsCluster> {
  const cluster = slowCluster({});
  const hubs = cluster.nodes.map(({ address }) => `${address}:7422`);
  for (const [index, node] of cluster.nodes.entries()) asHub(node, hubs[index]!);
  await cluster.form();
  const leaf = cluster.add();
  asLeaf(leaf, { hubs, hint: 'will_extend' });
  leaf.config = leaf.config.replace('account: SYS }', `account: SYS, ${systemRemote} }`);
  await leaf.start();
  return cluster;
}

for (const [where, place, start] of [
  ['behind a leaf connection', 'n4', () => withLeafNode()],
  ['behind a gateway', 'WEST', () => started(superCluster({}))],
] as const) {
  for (const afterMs of [1200, 6000]) {
    test(`a killed server ${where} is offline at the first look, after ${afterMs} ms`, async () => {
      const cluster = await start();
      const client = cluster.client(cluster.node('n1'));
      await placeStream(cluster, client, 'S', { placement: { cluster: place } });
      const holder = await cluster.leaderOf('S');
      await cluster.sleep(15_000);
      assert.deepEqual(await kindsOn(cluster), []);
      await holder.kill();
      await cluster.sleep(afterMs);
      assert.deepEqual(await kindsOn(cluster), [
        `server_offline ${holder.name}`,
        `stream_offline ${holder.name}`,
      ]);
      await holder.start();
      await cluster.sleep(15_000);
      assert.deepEqual(await kindsOn(cluster), []);
    });
  }
}

test('a leaf node that denies the requests of monitoring is not offline', async () => {
  const denied = '["$SYS.REQ.SERVER.*.IDZ", "$SYS.REQ.SERVER.*.JSZ"]';
  const cluster = await withLeafNode(`deny_imports: ${denied}`);
  await cluster.sleep(15_000);
  assert.deepEqual(await kindsOn(cluster), ['report_missing n4']);
});
