/** How long a group is without a leader, and what does not cost it one. In simulated time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';

const groupsOf = (node: SimJsNode) => [...clusterOf(node.jetstream)!.groups.all.values()];
const termsOf = (cluster: SimJsCluster) =>
  cluster.nodes.map((node) => groupsOf(node).map(({ core }) => core.term));

async function start(options: { seed?: number; servers?: number; streams?: number } = {}) {
  const { streams = 1, servers = 3 } = options;
  const cluster = await SimJsCluster.start(options);
  const client = cluster.client();
  for (let i = 0; i < streams; i++) {
    await addStream(client, `S${i}`, { num_replicas: servers });
    await addConsumer(client, `S${i}`, 'C');
    await client.store(`S${i}`, 'before');
  }
  const leader = await cluster.leaderOf('S0');
  await cluster.sleep(2000);
  return { cluster, leader, followers: cluster.others(leader) };
}

/** Resolves with how long it took until every group has a leader among `nodes`. */
async function timeToLeaders(cluster: SimJsCluster, nodes: readonly SimJsNode[]): Promise<number> {
  const beganMs = cluster.time.nowMs();
  const all = groupsOf(nodes[0]!).length;
  const led = () => nodes.flatMap(groupsOf).filter(({ leads }) => leads).length;
  while (led() < all && cluster.time.nowMs() - beganMs < 30_000) await cluster.sleep(10);
  return cluster.time.nowMs() - beganMs;
}

for (const servers of [3, 5]) {
  test(`of ${servers} servers a leader is killed: all its groups work again within a second`, async () => {
    for (let seed = 1; seed <= sampleCount(2, 4); seed++) {
      const { cluster, leader, followers } = await start({ seed, servers, streams: 6 });
      await leader.kill();
      const tookMs = await timeToLeaders(cluster, followers);
      assert.ok(tookMs < 700, `seed ${seed}: ${tookMs} ms`);
      const client = cluster.client(followers[0]);
      await cluster.sleep(20);
      for (let i = 0; i < 6; i++) assert.equal(await client.store(`S${i}`, 'after'), 2);
    }
  });
}

test('the same when either follower lacks the last entries', async () => {
  for (const behind of [0, 1]) {
    const { cluster, leader, followers } = await start();
    cluster.block(leader, followers[behind]!);
    assert.equal(await cluster.client(leader).store('S0', 'only two have it'), 2);
    cluster.cut(leader, [followers[behind]!]);
    await leader.kill();
    cluster.heal();
    const tookMs = await timeToLeaders(cluster, followers);
    assert.ok(tookMs < 700, `${tookMs} ms`);
    await cluster.sleep(20);
    assert.equal(await cluster.client(followers[0]).store('S0', 'after'), 3);
  }
});

test('the same when a follower is so slow that both campaign', async () => {
  const { cluster, leader, followers } = await start({ streams: 6 });
  await leader.kill();
  const isHurrying = (node: SimJsNode) =>
    groupsOf(node).some(({ core }) => core.role === 'candidate');
  while (!followers.some(isHurrying)) await cluster.sleep(0.1);
  cluster.block(followers[0]!, followers[1]!);
  cluster.block(followers[1]!, followers[0]!);
  await cluster.sleep(400);
  cluster.heal();
  const tookMs = await timeToLeaders(cluster, followers);
  assert.ok(tookMs < 300, `${tookMs} ms`);
});

const harmless: Record<string, (world: Awaited<ReturnType<typeof start>>) => Promise<void>> = {
  'all routes of the leader flap': async ({ cluster, leader }) => cluster.cut(leader),
  'one follower loses the leader for a moment, and cannot reach it': async ({
    cluster,
    leader,
    followers: [one],
  }) => {
    cluster.block(one!, leader);
    cluster.cut(leader, [one!]);
    await cluster.sleep(900);
    cluster.heal();
  },
  'one follower hears nothing of the leader for a minute': async ({
    cluster,
    leader,
    followers: [one],
  }) => {
    cluster.block(leader, one!);
    await cluster.sleep(60_000);
    cluster.heal();
  },
  'the leader pauses for 2 s': async ({ cluster, leader }) => {
    leader.pause();
    await cluster.sleep(2000);
    leader.resume();
  },
};

for (const [what, happen] of Object.entries(harmless)) {
  test(`no election when ${what}`, async () => {
    const world = await start({ streams: 4 });
    const before = termsOf(world.cluster);
    await happen(world);
    await world.cluster.sleep(15_000);
    assert.deepEqual(termsOf(world.cluster), before);
  });
}

test('a leader that falls silent is waited for as long as by nats-server', async () => {
  const { cluster, leader, followers } = await start();
  const before = termsOf(cluster);
  cluster.partition(leader);
  await cluster.sleep(2700);
  assert.deepEqual(termsOf(cluster), before);
  assert.ok((await timeToLeaders(cluster, followers)) < 15_000);
});

test('what a stranger says of a leader that is there changes nothing', async () => {
  const { cluster, leader, followers } = await start();
  const before = termsOf(cluster);
  const idOf = (node: SimJsNode) => clusterOf(node.jetstream)!.self;
  const client = cluster.client(leader, 'SYS');
  for (const node of followers) client.publish('$JSC.TNATSD.GONE', idOf(node) + idOf(leader));
  client.publish('$JSC.TNATSD.GONE', 'short');
  await cluster.sleep(3000);
  assert.deepEqual(termsOf(cluster), before);
});
