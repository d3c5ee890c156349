/** A planned change of leader leaves no publisher waiting for its time limit, also on servers that are slow. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { streamsOf } from '../../sim/replication/replicas.ts';
import type { JsClient, Json } from '../harness/js-client.ts';
import { busyCluster, grow } from '../moves/balance-world.ts';
import { addConsumer, settled } from '../steps/peers-world.ts';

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
  cluster.time.after(200, streamsOf(leader)[0]!.ingest.deferAll());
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

/** Starts pull requests on a consumer that has nothing to deliver, and moves its leader away. */
async function pullsAcrossMove(replicas: number, pulls: Json[], config: Json = {}) {
  const { cluster, far } = await scene({ num_replicas: replicas });
  await grow(cluster, 4);
  await addConsumer(far, 'S0', {
    durable_name: 'P',
    deliver_policy: 'new',
    ack_wait: 600e9,
    ...config,
  });
  await cluster.sleep(5000);
  const info = await settled(cluster, 'S0.P', replicas);
  const responses = far.collect('pulled');
  for (const pull of pulls) far.publish('$JS.API.CONSUMER.MSG.NEXT.S0.P', pull, {}, 'pulled');
  await far.store('S0', 'before');
  const move = { server: info.cluster.leader, tnatsd_to: 'n4' };
  await cluster.client(undefined, 'SYS').api('ACCOUNT.STREAM.MOVE.A.S0', move);
  await cluster.sleep(4000);
  assert.equal((await cluster.leaderOf('S0', 'P')).name, 'n4');
  const after = async (ms: number, ...payloads: string[]) => {
    for (const payload of payloads) await far.store('S0', payload);
    await cluster.sleep(ms);
    return responses.map(({ header, payload }) => `${payload}` || header.split(' ')[1]);
  };
  return { far, responses, after };
}

for (const replicas of [1, 2, 3]) {
  test(`waiting pulls get the rest of their batches when a consumer with ${replicas} replicas has moved`, async () => {
    const { after } = await pullsAcrossMove(replicas, [{ batch: 2 }, { batch: 1 }, { batch: 1 }]);
    assert.deepEqual(await after(1000, 'a', 'b', 'c', 'd'), ['before', 'a', 'b', 'c']);
  });
}

test('a pull keeps its heartbeats and its time limit across a move, and keeps its consumer alive', async () => {
  const pull = { batch: 5, expires: 20e9, idle_heartbeat: 8e9 };
  const { after, responses } = await pullsAcrossMove(3, [pull], { inactive_threshold: 8e9 });
  assert.deepEqual(await after(15_500), ['before', '100', '100']);
  assert.deepEqual(await after(600), ['before', '100', '100', '408']);
  assert.match(responses[3]!.header, /Nats-Pending-Messages: 4/);
});

test('a pull keeps its limit of bytes across a move', async () => {
  const { after } = await pullsAcrossMove(3, [{ batch: 5, max_bytes: 500 }]);
  assert.deepEqual(await after(1000, 'a', 'x'.repeat(380)), ['before', 'a', '409']);
});

test('a pull that is handed over twice gets its batch once', async () => {
  const { after, far } = await pullsAcrossMove(3, [{ batch: 3 }]);
  await after(100, 'a');
  await far.api('CONSUMER.LEADER.STEPDOWN.S0.P');
  await after(1000);
  assert.deepEqual(await after(1000, 'b', 'c'), ['before', 'a', 'b']);
});

for (const replicas of [1, 2]) {
  test(`a pinned client keeps its pin when its consumer with ${replicas} replicas has moved`, async () => {
    const config = { priority_policy: 'pinned_client', priority_groups: ['g'] };
    const { after, responses } = await pullsAcrossMove(
      replicas,
      [{ batch: 5, group: 'g' }],
      config,
    );
    assert.deepEqual(await after(1000, 'a'), ['before', 'a']);
    assert.equal(responses[1]!.header, responses[0]!.header);
  });
}

for (const replicas of [1, 3]) {
  test(`each pull that is sent during the move of ${replicas} replicas gets one response`, async () => {
    const { cluster, far } = await scene({ num_replicas: replicas });
    await grow(cluster, 4);
    await addConsumer(far, 'S0', { durable_name: 'P', max_ack_pending: -1 });
    await Promise.all(Array.from({ length: 1500 }, () => far.store('S0')));
    await cluster.sleep(5000);
    const leader = await cluster.leaderOf('S0', 'P');
    const stalling = cluster.others(leader, await cluster.metaLeader())[0]!;
    const client = await cluster.connect(stalling);
    const move = { server: leader.name, tnatsd_to: 'n4' };
    const moving = cluster.client(leader, 'SYS').api('ACCOUNT.STREAM.MOVE.A.S0', move);
    const inboxes = [];
    for (let i = 0; i < 1500; i++) {
      if (i % 10 === 1) stalling.pause();
      if (i % 10 === 9) stalling.resume();
      inboxes.push(client.collect(`pulled.${i}`));
      client.publish('$JS.API.CONSUMER.MSG.NEXT.S0.P', '1', {}, `pulled.${i}`);
      await cluster.sleep(1.5);
    }
    await moving;
    assert.equal((await cluster.leaderOf('S0', 'P')).name, 'n4');
    await cluster.sleep(1000);
    assert.deepEqual(
      inboxes.flatMap(({ length }, i) => (length === 1 ? [] : `${i}: ${length}`)),
      [],
    );
  });
}
