/** Whoever leads a stream knows what the former leaders knew of messages that are gone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import type { Stream } from '../../../src/jetstream/local/stream.ts';
import { IdServer } from '../../../src/jetstream/replication/stream/serve-ids.ts';
import type { Json } from '../harness/js-client.ts';
import type { JsNode } from '../harness/js-cluster.ts';
import { raftGroupOf } from '../harness/replica-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { addConsumer } from '../steps/peers-world.ts';
import { PlannedChanges } from '../steps/planned-changes.ts';

const withId = (id: string, more = {}) => ({ headers: { 'Nats-Msg-Id': id, ...more } });
const ids = ['a', 'b', 'c'.repeat(300)];

async function started(config: Json, jetstream = '') {
  const cluster = await SimJsCluster.start({ seed, servers: 4, jetstream });
  const changes = new PlannedChanges(cluster, 'S');
  await cluster
    .client()
    .api('STREAM.CREATE.S', { name: 'S', num_replicas: 3, duplicate_window: 3600e9, ...config });
  const streamOn = ({ name }: JsNode): Stream =>
    [...cluster.node(name).jetstream!.accounts.values()].flatMap(
      ({ streams }) => streams.get('S') ?? [],
    )[0]!;
  let lastTime = '';

  async function compact(): Promise<void> {
    await cluster.sleep(1500);
    for (const stream of cluster.running.map(streamOn))
      if (stream?.replica) await cluster.time.drive(raftGroupOf(stream).snapshots.take());
    await cluster.sleep(1500);
  }

  /** Afterwards neither the store nor the log has all ids. */
  async function fill(): Promise<void> {
    const client = cluster.client();
    const rollup = config.allow_rollup_hdrs ? { 'Nats-Rollup': 'all' } : {};
    for (const id of ids) await client.store('S', '', withId(id, rollup));
    if (config.retention === 'workqueue') {
      await addConsumer(client, 'S', { durable_name: 'C' });
      for (const job of await client.fetch('S', 'C', 3)) await client.ack(job);
    } else if (config.description === 'purged') await client.api('STREAM.PURGE.S');
    else if (config.description === 'deleted') await client.api('STREAM.MSG.DELETE.S', { seq: 3 });
    lastTime = (await client.api('STREAM.INFO.S')).state.last_ts;
    await compact();
  }

  async function assertKnown(known = ids): Promise<void> {
    const client = cluster.client();
    for (const [i, id] of known.entries())
      assert.deepEqual(await client.ask('S', '', withId(id)), {
        stream: 'S',
        seq: i + 1,
        duplicate: true,
      });
    const { error } = await client.ask('S', '', { headers: { 'Nats-Expected-Last-Msg-Id': 'x' } });
    assert.equal(error.description, `wrong last msg ID: ${ids[2]}`);
    assert.equal((await client.api('STREAM.INFO.S')).state.last_ts, lastTime);
  }

  return { cluster, changes, streamOn, compact, fill, assertKnown };
}

const queue = { retention: 'workqueue' };
const removals = [
  queue,
  { retention: 'interest' },
  { max_msgs: 1 },
  { allow_rollup_hdrs: true },
  { description: 'purged' },
  { description: 'deleted' },
];

for (const storage of ['file', 'memory']) {
  for (const removal of removals) {
    test(`ids survive moves and scaling: ${storage}, ${JSON.stringify(removal)}`, async () => {
      const { changes, fill, assertKnown } = await started({
        storage,
        num_replicas: 1,
        ...removal,
      });
      await fill();
      await changes.move();
      await assertKnown();
      await changes.scale(3);
      await changes.stepDown();
      await assertKnown();
      await changes.stepDown(await changes.move());
      await assertKnown();
      await changes.scale(1);
      await assertKnown();
    });
  }

  for (const [how, jetstream] of [
    ['stop', ''],
    ['stop', 'key: secret'],
    ['kill', ''],
  ] as const) {
    test(`ids survive a rolling restart: ${storage}, ${how} ${jetstream}`, async () => {
      const { changes, fill, assertKnown } = await started({ storage, ...queue }, jetstream);
      await fill();
      for (const node of await changes.members()) {
        await changes.restart(node, how);
        await changes.stepDown(node);
        await assertKnown();
      }
    });
  }

  test(`a follower that catches up by a snapshot gets the ids: ${storage}`, async () => {
    const { cluster, changes, fill, assertKnown } = await started({ storage, max_msgs: 1 });
    const leader = await changes.leader();
    const away = (await changes.members()).find((node) => node !== leader)!;
    await away.stop();
    await cluster.metaLeader();
    await fill();
    await away.start();
    await cluster.metaLeader();
    await changes.stepDown(away);
    await assertKnown();
  });
}

test('an empty stream with one replica keeps its ids over a clean restart', async () => {
  const { changes, fill, assertKnown } = await started({ num_replicas: 1, ...queue });
  await fill();
  await changes.restart(await changes.leader());
  await assertKnown();
});

test('the last id outlives the window, and is no duplicate then', async () => {
  const { cluster, changes, fill, assertKnown } = await started({
    num_replicas: 1,
    duplicate_window: 1e9,
    ...queue,
  });
  await fill();
  await cluster.sleep(20_000);
  await changes.restart(await changes.leader());
  await changes.scale(3);
  for (const node of await changes.members()) {
    await changes.stepDown(node);
    await assertKnown([]);
  }
  assert.equal(await cluster.client().store('S', '', withId(ids[2]!)), 4);
});

test('members that crashed together get the ids from the one that is left', async () => {
  const { cluster, changes, fill, assertKnown } = await started(queue);
  await fill();
  const crashed = (await changes.members()).slice(1);
  await changes.stepDown(crashed[0]);
  for (const node of crashed) await node.kill();
  await cluster.startAll();
  await cluster.metaLeader();
  for (const node of crashed) {
    await changes.stepDown(node);
    await assertKnown();
  }
});

test('a move finishes if the ids never come', async (t) => {
  const { cluster, changes, fill } = await started({ num_replicas: 1, ...queue });
  t.mock.method(IdServer.prototype, 'open', () => {});
  const requests = cluster.client(undefined, 'SYS').collect('$JSC.TNATSD.IDS.*');
  await fill();
  await changes.move();
  assert.ok(requests.length >= 5, `${requests.length} requests`);
  assert.equal(await cluster.client().store('S'), 4);
});

test('a million ids move in small pieces', async (t) => {
  const count = 1_000_000;
  const { cluster, changes, streamOn } = await started({ num_replicas: 1, first_seq: count + 1 });
  await cluster.client().store('S');
  const { ingest, host } = streamOn(await changes.leader());
  const nowMs = host.clock.nowMs();
  for (let n = 1; n <= count; n++) ingest.dedupe.add(`job ${n}`, n, nowMs);
  const responses = t.mock.method(IdServer.prototype, 'respond');
  const { dedupe } = streamOn(await changes.move()).ingest;
  assert.equal(dedupe.size, count);
  for (let n = 1; n <= count; n += 999) assert.equal(dedupe.find(`job ${n}`, nowMs), n);
  assert.ok(responses.mock.calls.every(({ result }) => result!.length < 200_000));
});

test('a source does not copy again what was removed before its stream moved', async () => {
  const { cluster, changes } = await started({ num_replicas: 1, sources: [{ name: 'O' }] });
  const client = cluster.client();
  const lastSequence = async () => (await client.api('STREAM.INFO.S')).state.last_seq;
  await client.api('STREAM.CREATE.O', { name: 'O' });
  for (const count of [1, 2, 3]) {
    await client.store('O');
    await cluster.sleep(5000);
    assert.equal(await lastSequence(), count);
    await client.api('STREAM.PURGE.S');
    await changes.move();
  }
});

test('a schedule keeps its rhythm over a move, though its last message is gone', async () => {
  const { cluster, changes } = await started({
    num_replicas: 1,
    subjects: ['plan', 'job'],
    allow_msg_schedules: true,
  });
  const client = cluster.client();
  const lastSequence = async () => (await client.api('STREAM.INFO.S')).state.last_seq;
  await client.store('plan', '', {
    headers: { 'Nats-Schedule': '@every 1m', 'Nats-Schedule-Target': 'job' },
  });
  await cluster.sleep(80_000);
  await client.api('STREAM.MSG.DELETE.S', { seq: 2 });
  await changes.move();
  await cluster.sleep(20_000);
  assert.equal(await lastSequence(), 2);
  await cluster.sleep(25_000);
  assert.equal(await lastSequence(), 3);
});
