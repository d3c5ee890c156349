/** A message without a reply subject takes the free space or waits with its publisher, and a request gets its response in time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JsClient, Json } from '../replication/harness/js-client.ts';
import { streamOf } from '../replication/meta/reconcile-world.ts';
import { OffloadCluster } from './offload-cluster.ts';
import { down, OffloadWorld, offloaded, payloadOf, upTo, working } from './offload-world.ts';
import type { Service } from './sim-s3.ts';

const hanging: Service = () => new Promise(() => {});
const maxStore = 150_000;

async function messagesOf(world: OffloadWorld): Promise<number | undefined> {
  return (await world.ask('STREAM.INFO.S')).state?.messages;
}

async function purge(world: OffloadWorld, request: object): Promise<number> {
  const { purged }: Json = await world.ask('STREAM.PURGE.S', request);
  return purged;
}

async function flood(
  world: OffloadWorld,
  service: Service,
  count: number,
  config = {},
  reply = '',
) {
  world.js.maxStore = maxStore;
  world.service = service;
  await world.configure('CREATE', offloaded, config);
  for (const n of upTo(count))
    world.client.publish(`s.${n % 7}`, Buffer.from(payloadOf(n)), { reply });
  await world.sleep(40_000);
}

for (const [name, service] of Object.entries({ down, hanging }))
  test(`messages take the free space beyond the budget while the bucket is ${name}`, () =>
    OffloadWorld.play(async (world) => {
      await flood(world, service, 300);
      await world.assertMessages(300);
      assert.equal((await world.publish('s.1')).error?.err_code, 10023);
    }));

for (const [which, config, reply] of [
  ['without a reply subject', {}, ''],
  ['for a stream with no_ack', { no_ack: true }, 'somewhere'],
] as const)
  test(`messages ${which} that find no room wait for the end of an outage, and leave room for other streams`, () =>
    OffloadWorld.play(async (world) => {
      await flood(world, down, 500, config, reply);
      await world.sleep(100_000);
      assert.match(world.warnings.join('\n'), /its publishers have to wait, because too many/);
      await world.configure('CREATE', {}, { name: 'P', subjects: ['p'] });
      for (const n of upTo(15)) assert.equal((await world.publish('p', payloadOf(n))).seq, n);
      world.service = working;
      await world.until('all messages', async () => (await messagesOf(world)) === 500);
      await world.assertMessages(500);
    }));

test('they leave a plain stream what it has reserved', () =>
  OffloadWorld.play(async (world) => {
    await world.configure('CREATE', {}, { name: 'P', subjects: ['p'], max_bytes: 90_000 });
    await flood(world, down, 500);
    for (const n of upTo(200)) assert.equal((await world.publish('p', payloadOf(n))).seq, n);
  }));

test('refused requests do not use up the memory of the messages that wait', () =>
  OffloadWorld.play(async (world) => {
    world.options.jetstream.streamMaxBufferedMsgs = 600;
    await flood(world, down, 400);
    for (let round = 0; round < 10; round++)
      for (const { error } of await Promise.all(upTo(100).map(() => world.publish('s.1'))))
        assert.equal(error?.err_code, 10023);
  }));

const transform = { subject_transform: { src: 's.*', dest: 't.{{wildcard(1)}}' } };

for (const [request, left, config] of [
  [{ keep: 1 }, upTo(500, 500), {}],
  [{ keep: 300 }, upTo(500, 201), {}],
  [{ seq: 451 }, upTo(500, 451), {}],
  [{ filter: 's.3', keep: 2 }, upTo(500).filter((n) => n % 7 !== 3 || n > 490), {}],
  [{ filter: 's.3', seq: 451 }, upTo(500).filter((n) => n % 7 !== 3 || n >= 451), {}],
  [{ filter: 't.3' }, upTo(500).filter((n) => n % 7 !== 3), transform],
  [{ filter: 's.3' }, upTo(500), transform],
] as const)
  test(`a purge with ${JSON.stringify(request)} leaves ${left.length} messages, although many have waited`, () =>
    OffloadWorld.play(async (world) => {
      await flood(world, down, 500, config);
      assert.ok((await messagesOf(world))! < 350);
      assert.equal(await purge(world, request), 500 - left.length);
      world.service = working;
      await world.until('the rest', async () => (await messagesOf(world))! >= left.length);
      const got = await world.consume();
      await world.sleep(5000);
      assert.deepEqual(got, left.map(payloadOf));
    }));

test('a purge with seq covers waiting messages for which there is room', () =>
  OffloadWorld.play(async (world) => {
    await world.configure('CREATE', offloaded);
    world.js.maxStore = maxStore;
    for (const n of upTo(100)) world.client.publish('s.1', Buffer.from(payloadOf(n)));
    assert.equal(await purge(world, { seq: 91 }), 90);
    await world.sleep(10_000);
    await world.assertMessages(100, 91);
  }));

function playCluster(more: string, work: (cluster: OffloadCluster) => Promise<void>, replicas = 3) {
  return OffloadCluster.prepare(
    async (cluster) => {
      await cluster.begin();
      await cluster.configure('CREATE', offloaded, { num_replicas: replicas });
      await work(cluster);
    },
    { jetstream: more },
  );
}

test('replicas take their free space too, and a change of leader in an outage loses nothing', () =>
  playCluster(`max_file_store: ${maxStore}`, async (cluster) => {
    cluster.bucket.service = down;
    const client = cluster.client();
    for (const n of upTo(300)) {
      client.publish('s.1', payloadOf(n));
      await cluster.sleep(20);
    }
    await cluster.makeLeader((await cluster.followers())[0]!);
    await cluster.assertMessages(300);
  }));

for (const where of ['its server', 'another server'])
  test(`a slow publisher on ${where} is paused for a long outage, and keeps its connection`, () =>
    playCluster(
      `max_file_store: ${maxStore}, max_buffered_msgs: 200`,
      async (cluster) => {
        const leader = await cluster.leaderOf('S');
        const client = cluster.client(where === 'its server' ? leader : cluster.others(leader)[0]);
        cluster.bucket.service = down;
        for (const n of upTo(600)) {
          client.publish('s.1', payloadOf(n));
          await cluster.sleep(100);
        }
        await cluster.sleep(500_000);
        assert.equal(client.isClosed, false);
        cluster.bucket.service = working;
        const { store } = streamOf(leader, 'S')!;
        await cluster.until('all messages', () => store.state().msgs === 600, 200_000, 500);
        await cluster.assertMessages(600);
      },
      1,
    ));

for (const where of ['its server', 'another server'])
  test(`publishers on ${where} with one large request each get every response within two seconds`, () =>
    playCluster(
      'max_file_store: 6MB',
      async (cluster) => {
        const leader = await cluster.leaderOf('S');
        const home = where === 'its server' ? leader : cluster.others(leader)[0];
        cluster.bucket.service = hanging;
        let stored = 0;
        const publish = async (client: JsClient): Promise<void> => {
          for (let i = 0; i < 6; i++) {
            const response = await client.ask('s.1', Buffer.alloc(200_000), { timeoutMs: 2000 });
            assert.ok(response, 'no response');
            if (response.error === undefined) stored++;
          }
        };
        await Promise.all(upTo(16).map(() => publish(cluster.client(home))));
        await cluster.sleep(5000);
        assert.equal((await cluster.api('STREAM.INFO.S')).state.messages, stored);
      },
      1,
    ));
