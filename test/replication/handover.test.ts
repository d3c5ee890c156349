/** A planned change of leader leaves no publisher waiting for its time limit, also on servers that are slow. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { streamsOf } from '../sim/replication/replicas.ts';
import { busyCluster } from './balance-world.ts';
import type { JsClient, Json } from './harness/js-client.ts';
import { serversOf, settled } from './peers-world.ts';

const timeoutMs = 5000;

async function scene(config: Json = {}) {
  const { cluster } = await busyCluster([config]);
  const leader = await cluster.leaderOf('S0');
  const other = cluster.others(leader)[0]!;
  const [near, far] = [await cluster.connect(leader), await cluster.connect(other)];
  await far.store('S0');
  return { cluster, leader, other, near, far };
}

const stepDown = (client: JsClient) => client.api('STREAM.LEADER.STEPDOWN.S0', '', { timeoutMs });

test('a message is acknowledged although its commit is slow', async () => {
  const { cluster, near } = await scene();
  for (const { disk } of cluster.nodes) disk.costMs = { read: 0, sync: 700 };
  const [sequence] = await Promise.all([near.store('S0', 'x', { timeoutMs }), stepDown(near)]);
  assert.equal(sequence, 12);
});

test("a message gets a response although the publisher's server stalls", async () => {
  const { cluster, other, near, far } = await scene();
  other.pause();
  const response = far.request('S0', 'x', { timeoutMs });
  await cluster.sleep(20);
  await Promise.all([stepDown(near), cluster.sleep(900).then(() => other.resume())]);
  assert.notEqual(await response, undefined);
});

test('a server that has been silent for long delays the change by only half a second', async () => {
  const { cluster, other, near } = await scene();
  other.pause();
  await cluster.sleep(15_000);
  const beganMs = cluster.time.nowMs();
  await stepDown(near);
  assert.ok(cluster.time.nowMs() - beganMs < 600);
});

test('a message is acknowledged although it still waits for its check', async () => {
  const { cluster, leader, near } = await scene();
  cluster.time.after(200, streamsOf(leader)[0]!.ingest.hold());
  const [sequence] = await Promise.all([near.store('S0', 'x', { timeoutMs }), stepDown(near)]);
  assert.equal(sequence, 12);
});

test('a message that is under way gets a response when a stream with one replica begins to move', async () => {
  const { cluster, leader, near } = await scene({ num_replicas: 1 });
  const stalled = cluster.others(leader, await cluster.metaLeader())[0]!;
  const far = await cluster.connect(stalled);
  await far.store('S0');
  stalled.pause();
  const response = far.request('S0', 'x', { timeoutMs });
  const target = cluster.others(leader, stalled)[0]!.name;
  const move = { server: leader.name, tnatsd_to: target };
  const latestMs = cluster.time.nowMs() + 400;
  const isChanging = () => !streamsOf(leader)[0]!.leads || cluster.time.nowMs() > latestMs;
  await Promise.all([
    cluster.client(leader, 'SYS').api('ACCOUNT.STREAM.MOVE.A.S0', move),
    cluster.until('the change', isChanging, 1000, 0.1).then(() => stalled.resume()),
  ]);
  assert.notEqual(await response, undefined);
  await settled(cluster, 'S0', [target]);
  await near.store('S0');
});

for (const replicas of [1, 2]) {
  test(`a waiting pull is told to ask again when its consumer with ${replicas} replicas has moved`, async () => {
    const { cluster, far } = await scene({ num_replicas: replicas });
    const responses = far.collect('pulled');
    far.publish('$JS.API.CONSUMER.MSG.NEXT.S0.C', { batch: 100, expires: 600e9 }, {}, 'pulled');
    await cluster.sleep(1000);
    const info = await settled(cluster, 'S0.C', replicas);
    const target = cluster.nodes.find(({ name }) => !serversOf(info).includes(name))!;
    const move = { server: info.cluster.leader, tnatsd_to: target.name };
    await cluster.client(undefined, 'SYS').api('ACCOUNT.STREAM.MOVE.A.S0', move);
    await cluster.sleep(4000);
    assert.equal((await cluster.leaderOf('S0', 'C')).name, target.name);
    assert.equal(responses.filter(({ header }) => /409 Leadership Change/.test(header)).length, 1);
  });
}
