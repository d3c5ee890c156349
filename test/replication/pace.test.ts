/** How many append entries a load costs, and that their memory can be used again. In simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { snapshotLimits } from '../../src/jetstream/replication/driver/group-snapshots.ts';
import { SimJsCluster } from './harness/sim-js-cluster.ts';
import { addConsumer } from './meta-steps.ts';
import { create, lead, messagesOf } from './stream-works.ts';

async function start(more: object = {}) {
  const cluster = await SimJsCluster.start();
  await create(cluster.client(), 'S', more);
  const leader = await cluster.leaderOf('S');
  const stream = leader.jetstream!.account('A')!.streams.get('S')!;
  return { cluster, leader, stream, client: cluster.client(leader) };
}

test('writers that wait, and have begun one after the other, come to share their entries', async () => {
  const { cluster, leader, stream } = await start();
  for (const node of cluster.nodes) node.disk.costMs = { read: 0, sync: 0.5 };
  const { core } = stream.replica!.group;
  const before = core.lastIndex;
  const write = async (afterMs: number) => {
    const client = cluster.client(leader);
    await cluster.sleep(afterMs);
    for (let i = 0; i < 100; i++) await client.store('S.x');
  };
  await Promise.all(Array.from({ length: 10 }, (_, i) => write(10 + i / 10)));
  assert.ok(core.lastIndex - before < 120, `${core.lastIndex - before} entries for 100 rounds`);
});

test('the next entry of a slow writer tells followers of the commit, and a heartbeat of the last one', async (t) => {
  const { cluster, leader, stream, client } = await start();
  for (const node of cluster.nodes) node.disk.costMs = { read: 0, sync: 2 };
  const follower = cluster.others(leader)[0]!.jetstream!.account('A')!.streams.get('S')!;
  await cluster.sleep(100);
  const { mock } = t.mock.method(follower.replica!.group.core, 'receive');
  const beganMs = cluster.time.nowMs();
  for (let i = 0; i < 100; i++) await client.store('S.x');
  const eachMs = (cluster.time.nowMs() - beganMs) / 100;
  mock.resetCalls();
  for (let i = 0; i < 100; i++) {
    await cluster.sleep(0.8);
    await client.store('S.x');
  }
  assert.ok(mock.callCount() < 120, `${mock.callCount()} messages for 100 entries`);
  await cluster.sleep(eachMs + 4);
  assert.equal(follower.store.state().msgs, stream.store.state().msgs);
});

test('a lone message waits for nobody, also after a crowd', async () => {
  const { cluster, client, stream } = await start();
  await Promise.all(Array.from({ length: 20 }, () => client.store('S.x')));
  await cluster.sleep(100);
  const stored = client.store('S.x');
  const { core } = stream.replica!.group;
  const before = core.lastIndex;
  // To wait would take 2 ms.
  await cluster.sleep(1.5);
  assert.equal(core.lastIndex, before + 1);
  await stored;
});

test('acknowledgements linger for 5 ms at most, and not at all when one wants an answer', async () => {
  const { cluster, client } = await start();
  await addConsumer(client, 'S', 'C');
  for (let i = 0; i < 3; i++) await client.store('S.x');
  const node = await cluster.leaderOf('S', 'C');
  const reader = cluster.client(node);
  const consumer = node.jetstream!.account('A')!.streams.get('S')!.consumers.get('C')!;
  const [first, second, third] = await reader.fetch('S', 'C', 3);
  await cluster.sleep(100);
  const { core } = consumer.replica!.group;
  const before = core.lastIndex;
  for (const { reply } of [first!, second!]) {
    reader.publish(reply);
    await cluster.sleep(1.5);
  }
  assert.equal(core.lastIndex, before);
  await cluster.sleep(6);
  assert.deepEqual([core.lastIndex, consumer.committed.floorStream], [before + 1, 2]);
  const beganMs = cluster.time.nowMs();
  assert.ok(await reader.ack(third!));
  assert.ok(cluster.time.nowMs() - beganMs < 4);
});

for (const storage of ['file', 'memory']) {
  test(`large entries stay whole while the memory of earlier ones is used again: ${storage}`, async (t) => {
    const { bytes } = snapshotLimits;
    t.after(() => Object.assign(snapshotLimits, { bytes }));
    snapshotLimits.bytes = 1 << 20;
    const { cluster, leader, client } = await start({ storage });
    const [away] = cluster.others(leader);
    const payloadOf = (n: number) => Buffer.alloc(7000, `${n},`);
    for (let n = 0; n < 1500; n += 10) {
      if (n % 500 === 200) away!.pause();
      if (n % 500 === 300) away!.resume();
      if (n === 1400) away!.powerCut();
      await Promise.all(
        Array.from({ length: 10 }, (_, i) => client.store('S.x', payloadOf(n + i))),
      );
    }
    await away!.start();
    for (const node of cluster.nodes) {
      const messages = await messagesOf(await lead(cluster, 'S', node), 'S');
      assert.equal(messages.length, 1500);
      assert.equal(
        messages.findIndex(({ data }, n) => data !== payloadOf(n).toString('base64')),
        -1,
      );
    }
    assert.deepEqual(
      away!.log.filter((line) => line.includes('damaged')),
      [],
    );
  });
}
