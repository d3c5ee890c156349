/** Messages that wait for a slow bucket: how long, behind whom, and what a shutdown or a purge does to them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildMsg } from '../../src/deliver/build-msg.ts';
import type { Stream } from '../../src/jetstream/local/stream.ts';
import type { Json } from '../replication/harness/js-client.ts';
import { streamOf } from '../replication/meta/reconcile-world.ts';
import { OffloadCluster } from './offload-cluster.ts';
import { OffloadWorld, offloaded, payloadOf, slowBucket, upTo } from './offload-world.ts';

const { play } = OffloadWorld;

async function messagesOf(world: OffloadWorld): Promise<number | undefined> {
  return (await world.ask('STREAM.INFO.S')).state?.messages;
}

/** Publishes without reply subjects, so much that most of it has to wait. */
async function flood(world: OffloadWorld, count: number): Promise<void> {
  world.js.maxStore = 150_000;
  await world.configure('CREATE', offloaded);
  for (const n of upTo(count)) world.client.publish(`s.${n % 7}`, Buffer.from(payloadOf(n)));
  await world.sleep(100);
  assert.ok((await messagesOf(world))! < count / 2);
}

async function timedPublish(world: OffloadWorld) {
  const beganMs = world.clock.monotonicMs();
  const response = await world.publish('s.1', 'x');
  return { ...response, ms: world.clock.monotonicMs() - beganMs };
}

test('a shutdown stores them, also somewhat beyond the budget', () =>
  play(async (world) => {
    await flood(world, 280);
    await world.restart();
    await world.assertMessages(280);
  }));

for (const request of [{}, { filter: 's.*' }])
  test(`a purge with ${JSON.stringify(request)} removes them`, () =>
    play(async (world) => {
      await flood(world, 100);
      await world.ask('STREAM.PURGE.S', request);
      await world.sleep(40_000);
      assert.equal(await messagesOf(world), 0);
    }));

const large = Buffer.alloc(500_000);

/** Twenty megabytes arrive before anybody is paused, as from many publishers at once. The budget has ten. */
function burst({ ingest }: Stream): void {
  for (const n of upTo(40))
    ingest['take'](null, buildMsg(n % 4 === 0 ? 's.junk' : 's.good', '', large, undefined));
  assert.ok(ingest.budget.isOverdrawn);
}

async function overdraw(world: OffloadWorld): Promise<void> {
  world.js.maxStore = 15_000_000;
  world.service = slowBucket(world, 2_000_000);
  await world.configure('CREATE', offloaded);
  burst(world.account.streams.get('S')!);
}

test('a change of leader waits for the bucket if they would not fit', () =>
  OffloadCluster.prepare(
    async (cluster) => {
      await cluster.begin();
      cluster.bucket.service = slowBucket(cluster, 2_000_000);
      await cluster.configure('CREATE', offloaded);
      const leader = await cluster.leaderOf('S');
      burst(streamOf(leader, 'S')!);
      cluster.client().publish('$JS.API.STREAM.LEADER.STEPDOWN.S', '', {}, 'ignored');
      await cluster.sleep(25_000);
      const { state, cluster: group } = await cluster.api('STREAM.INFO.S');
      assert.deepEqual([state.messages, group.leader === leader.name], [40, false]);
    },
    { jetstream: 'max_file_store: 15MB' },
  ));

test('a shutdown waits for the bucket if they would not fit', () =>
  play(async (world) => {
    await overdraw(world);
    await world.restart();
    assert.equal(await messagesOf(world), 40);
  }));

test('a purge of one subject costs none of the others, however many wait', () =>
  play(async (world) => {
    await overdraw(world);
    await world.ask('STREAM.PURGE.S', { filter: 's.junk' });
    await world.sleep(40_000);
    const { state }: Json = await world.ask('STREAM.INFO.S', { subjects_filter: '>' });
    assert.deepEqual(state.subjects, { 's.good': 30 });
  }));

test('a request behind them is stored after two seconds if the budget has room for all', () =>
  play(async (world) => {
    world.service = () => new Promise(() => {});
    await flood(world, 130);
    const { seq, ms } = await timedPublish(world);
    assert.equal(seq, 131);
    assert.ok(ms < 2200, `${ms}`);
  }));

test('otherwise that request is refused after two seconds, and they keep waiting', () =>
  play(async (world) => {
    world.service = slowBucket(world, 20_000);
    await flood(world, 500);
    const { error, ms } = await timedPublish(world);
    assert.equal(error?.err_code, 10023);
    assert.ok(ms < 2200, `${ms}`);
    await world.sleep(40_000);
    assert.equal(await messagesOf(world), 500);
  }));

test('a client does not wait behind a source', () =>
  play(async (world) => {
    await world.configure('CREATE', {}, { name: 'O', subjects: ['o'], storage: 'memory' });
    for (const n of upTo(600)) await world.publish('o', payloadOf(n));
    world.js.maxStore = 150_000;
    world.service = slowBucket(world, 5000);
    await world.configure('CREATE', offloaded, { sources: [{ name: 'O' }] });
    for (let i = 0; i < 10; i++) {
      await world.sleep(2000);
      const { error, ms } = await timedPublish(world);
      assert.deepEqual([error, ms < 100], [undefined, true], `${ms}`);
    }
    assert.ok((await messagesOf(world))! < 600);
    await world.until('the copy', async () => (await messagesOf(world)) === 610);
  }));
