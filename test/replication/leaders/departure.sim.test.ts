/** A server that stops passes its consumers with one replica on. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { departureTimes } from '../../../src/jetstream/meta/peers/departure.ts';
import { Migration } from '../../../src/jetstream/meta/peers/migration.ts';
import { vacatingMax } from '../../../src/jetstream/meta/peers/vacate-server.ts';
import { StreamMachine } from '../../../src/jetstream/replication/stream/stream-machine.ts';
import { Patches } from '../../sim/replication/patches.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { logged } from '../moves/balance-world.ts';
import { addConsumer, filled, settled } from '../steps/peers-world.ts';

const single = { num_replicas: 1, inactive_threshold: 300e9 };

/** `node` has the watcher W. `client` is connected to another server. Without acknowledgements, W has no assignment. */
async function watched(isMetaLeader = false, servers = 3, ack_policy = 'none') {
  const cluster = await SimJsCluster.start({ seed, servers });
  const first = cluster.client();
  await filled(first, { name: 'S', num_replicas: 3 });
  const config = {
    ...single,
    name: 'W',
    deliver_subject: 'w',
    ack_policy,
    mem_storage: true,
  };
  const node = cluster.node((await addConsumer(first, 'S', config)).cluster.leader);
  first.close();
  const other = cluster.others(node)[0]!;
  const placement = { preferred: (isMetaLeader ? node : other).name };
  await cluster.client(other, 'SYS').tryApi('META.LEADER.STEPDOWN', { placement });
  const client = cluster.client(other);
  const got = client.collect('w');
  await cluster.sleep(2000);
  return { cluster, node, client, got };
}

const watchedWithAssignment = () => watched(false, 3, 'explicit');

async function timeToStop(cluster: SimJsCluster, nodes: SimJsNode[]): Promise<number> {
  const beganMs = cluster.time.nowMs();
  await Promise.all(nodes.map((node) => node.stop()));
  return cluster.time.nowMs() - beganMs;
}

for (const isMetaLeader of [false, true]) {
  for (const how of ['a shutdown', 'lame duck mode without clients', 'lame duck mode']) {
    test(`a watcher goes on after ${how}${isMetaLeader ? ' of the meta leader' : ''}`, async () => {
      const { cluster, node, client, got } = await watched(isMetaLeader);
      if (how === 'lame duck mode') await cluster.connect(node);
      if (how !== 'a shutdown') node.program!.lameDuck();
      if (how === 'lame duck mode') await cluster.sleep(1000).then(() => node.kill());
      else assert.ok((await timeToStop(cluster, [node])) < 1000);
      await cluster.sleep(200);
      assert.equal(await client.store('S', 'm10'), 11);
      await cluster.sleep(200);
      assert.deepEqual(
        got.map(({ payload }) => payload.toString()),
        Array.from({ length: 11 }, (_, i) => `m${i}`),
      );
    });
  }
}

test('a watcher moves before the consumers that nobody uses', async () => {
  const { cluster, node, client } = await watchedWithAssignment();
  for (let i = 0; i < 20; i++) await addConsumer(client, 'S', { ...single, name: `U${i}` });
  await cluster.connect(node);
  node.program!.lameDuck();
  const moving = await cluster.until(
    'the first move',
    () => {
      const all = [...clusterOf(node.jetstream)!.meta.applied.consumers('A', 'S')];
      const names = all.filter(({ group }) => group.desired).map(({ name }) => name);
      return names.length > 0 && names;
    },
    1000,
    1,
  );
  assert.deepEqual(moving, ['W']);
});

test('many durable consumers move a few at a time, and keep their state', async () => {
  const { cluster, node, client } = await watched();
  await client.api('CONSUMER.DELETE.S.W');
  const names: string[] = [];
  for (let i = 0; names.length < vacatingMax + 5; i++) {
    const info = await addConsumer(client, 'S', { ...single, durable_name: `D${i}` });
    if (info.cluster.leader !== node.name) continue;
    names.push(info.name);
    assert.ok(await client.ack((await client.fetch('S', info.name))[0]!));
  }
  const { meta } = clusterOf(node.jetstream)!;
  const stopped = node.stop();
  await cluster.sleep(departureTimes.busyMs + 50);
  assert.equal([...meta.applied.all()].filter(({ group }) => group.desired).length, vacatingMax);
  await stopped;
  for (const name of names)
    assert.equal((await settled(cluster, `S.${name}`, 1)).ack_floor.stream_seq, 1);
});

test('a meta leader that has missed the announcement places no consumer on a lame duck', async () => {
  const { cluster, node } = await watched();
  node.program!.server.options.lameDuckGracePeriodNs = 100_000_000_000n;
  const client = await cluster.connect(node);
  node.program!.lameDuck();
  for (const other of cluster.others(node)) {
    await cluster.sleep(5000);
    await other.stop();
    await other.start();
  }
  await cluster.sleep(15_000);
  for (let i = 0; i < 20; i++)
    assert.notEqual((await addConsumer(client, 'S', { name: `N${i}` })).cluster.leader, node.name);
});

test('a cluster that stops as a whole moves nothing, and hardly waits', async () => {
  const { cluster, node } = await watchedWithAssignment();
  assert.ok((await timeToStop(cluster, cluster.nodes)) < 500);
  await cluster.startAll();
  await settled(cluster, 'S.W', [node.name]);
});

test('a shutdown waits only briefly for servers that do not respond', async () => {
  const { cluster, node } = await watchedWithAssignment();
  for (const other of cluster.others(node)) await other.kill();
  assert.ok((await timeToStop(cluster, [node])) < departureTimes.shutdownMs + 500);
  assert.equal(logged(cluster, /have not moved in time .*: 1$/).length, 1);
});

test('a consumer works again if the rest of the cluster stops in the middle of its move', async () => {
  for (let afterMs = 100; afterMs < 500; afterMs += 45) {
    const { cluster, node } = await watchedWithAssignment();
    const rest = cluster.sleep(afterMs).then(() => timeToStop(cluster, cluster.others(node)));
    assert.ok((await timeToStop(cluster, [node])) < afterMs + 1000);
    await rest;
    await cluster.startAll();
    await settled(cluster, 'S.W', 1);
  }
});

test('a watcher gets each message once and in order while it moves', async () => {
  const { cluster, node, client, got } = await watched();
  node.program!.lameDuck();
  for (let i = 10; i < 400; i++) {
    client.publish('S', `m${i}`);
    await cluster.sleep(2);
  }
  await node.stop();
  await cluster.sleep(500);
  // An ordered consumer starts again if the count of deliveries has a gap.
  assert.deepEqual(
    got.map(({ payload, reply }) => `${payload.toString()} ${reply.split('.').at(-3)}`),
    Array.from({ length: 400 }, (_, i) => `m${i} ${i + 1}`),
  );
});

test('a consumer that moves goes on with its list of last values', async () => {
  const cluster = await SimJsCluster.start({ seed });
  const first = cluster.client();
  await first.api('STREAM.CREATE.S', { name: 'S', subjects: ['S.*'], num_replicas: 3 });
  for (let i = 0; i < 9; i++) await first.store(`S.${Math.floor(i / 3)}`, `${i}`);
  const config = {
    ...single,
    name: 'L',
    deliver_policy: 'last_per_subject',
    filter_subject: 'S.*',
  };
  const node = cluster.node((await addConsumer(first, 'S', config)).cluster.leader);
  const client = cluster.client(cluster.others(node)[0]);
  const got = await client.fetch('S', 'L');
  await node.stop();
  got.push(...(await client.fetch('S', 'L', 9)));
  assert.deepEqual(
    got.map(({ payload }) => `${payload}`),
    ['2', '5', '8'],
  );
});

test('a server that is back gets new consumers only when its streams have caught up', async (t) => {
  const { cluster, node, client } = await watched();
  await node.stop();
  const patches = new Patches();
  t.after(() => patches.undo());
  const caughtUp = new Promise<void>((resolve) => cluster.time.after(20_000, resolve));
  patches.around(StreamMachine, 'restoreSnapshot', (_, restore) => caughtUp.then(() => restore()));
  await node.start();
  const placed = async (prefix: string): Promise<boolean> => {
    const names = Array.from({ length: 20 }, (_, i) => prefix + i);
    const infos = [];
    for (const name of names) {
      infos.push(await addConsumer(client, 'S', { ...single, name }));
      await cluster.sleep(50);
    }
    return infos.some((info) => info.cluster.leader === node.name);
  };
  await cluster.sleep(5000);
  assert.equal(await placed('early'), false);
  await cluster.sleep(20_000);
  assert.equal(await placed('late'), true);
});

test('a watcher that cannot move does not hold up the other consumers', async (t) => {
  const { cluster, node, client } = await watchedWithAssignment();
  for (let i = 0; i < 20; i++) await addConsumer(client, 'S', { ...single, name: `U${i}` });
  const patches = new Patches();
  t.after(() => patches.undo());
  patches.around(Migration, 'take', (_, take, _step, { name }) => name === 'W' || take());
  node.program!.lameDuck();
  await cluster.sleep(20_000);
  assert.ok(node.log.some((line) => /until this server is back: 1$/m.test(line)));
});

for (const from of ['its stream', 'the cluster']) {
  test(`a watcher goes on when its running server is removed from ${from}`, async () => {
    const { cluster, node, client, got } = await watched(false, 4);
    const peer = node.name;
    if (from === 'its stream') await client.api('STREAM.PEER.REMOVE.S', { peer });
    else await cluster.client(cluster.others(node)[0], 'SYS').api('SERVER.REMOVE', { peer });
    await cluster.sleep(5000);
    await client.store('S', 'm10');
    await cluster.sleep(200);
    assert.deepEqual(
      got.map(({ payload }) => `${payload}`),
      Array.from({ length: 11 }, (_, i) => `m${i}`),
    );
    assert.notEqual((await client.api('CONSUMER.INFO.S.W')).cluster.leader, peer);
  });
}
