/** How many append entries a load costs, and that their memory can be used again. In simulated time. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { snapshotLimits } from '../../../src/jetstream/replication/driver/group-snapshots.ts';
import { raftTimes } from '../../../src/raft/rules.ts';
import type { JsClient } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { streamOf } from '../meta/reconcile-world.ts';
import { addConsumer } from '../steps/meta-steps.ts';
import { create, lead, messagesOf } from '../steps/stream-works.ts';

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

/** Publishes one message after the other, and resolves with how many committed entries a member had not applied at most. */
async function highestLag(client: JsClient, node: SimJsNode, body: Buffer | string = '') {
  const { group } = streamOf(node, 'S')!.replica!;
  let highest = 0;
  for (let i = 0; i < 100; i++) {
    await client.store('S.x', body);
    highest = Math.max(highest, group.core.commitIndex - group.applied);
  }
  return highest;
}

/** With these syncs, the commit of each message reaches the followers with the next one. */
async function startBusy(more: object = {}) {
  const started = await start(more);
  const { cluster, leader } = started;
  for (const node of cluster.nodes) node.disk.costMs = { read: 0, sync: 2 };
  await cluster.sleep(1000);
  return { ...started, follower: cluster.others(leader)[0]! };
}

test('a busy follower applies small entries together, within 10 ms, and large ones at once', async () => {
  const { client, follower } = await startBusy();
  const lag = await highestLag(client, follower);
  assert.ok(lag >= 2 && lag <= 5, `${lag} entries of at least 2 ms each`);
  assert.equal(await highestLag(client, follower, randomBytes(40_000)), 0);
});

test('a follower that leads a consumer applies each entry at once', async () => {
  const { cluster, client, leader, follower } = await startBusy();
  await addConsumer(client, 'S', 'C');
  await cluster.until('the follower leads the consumer', async () => {
    if ((await cluster.leaderOf('S', 'C')) === follower) return true;
    const placement = { preferred: follower.name };
    await client.tryApi('CONSUMER.LEADER.STEPDOWN.S.C', { placement });
    return false;
  });
  assert.equal(await highestLag(client, follower), 0);
  assert.ok((await highestLag(client, cluster.others(leader)[1]!)) > 0);
});

test('a read on a busy follower waits only for the next commit', async () => {
  const { client, follower } = await startBusy();
  const replica = streamOf(follower, 'S')!.replica!;
  const publishing = highestLag(client, follower);
  const { core } = replica.group;
  for (let i = 0; i < 20; i++) {
    await replica.group.changes.until(() => replica.isBehindLog, 100);
    const { lastIndex } = core;
    await replica.reach({ index: lastIndex }, 100);
    assert.equal(replica.group.applied, lastIndex);
  }
  await publishing;
});

test('a new group elects its leader as soon as all members have it, and waits for a late one', async () => {
  const { cluster, client, leader } = await start();
  const electionMs = async (name: string) => {
    const beganMs = cluster.time.nowMs();
    await addConsumer(client, 'S', name);
    return cluster.time.nowMs() - beganMs;
  };
  for (const node of cluster.nodes) node.disk.costMs = { read: 0, sync: 0.1 };
  for (const name of ['A', 'B', 'C']) assert.ok((await electionMs(name)) < raftTimes.preferred);
  cluster.others(leader)[0]!.disk.costMs = { read: 0, sync: 100 };
  for (const name of ['D', 'E', 'F']) assert.ok((await electionMs(name)) >= raftTimes.preferred);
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
