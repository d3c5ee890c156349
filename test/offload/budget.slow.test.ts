/** An offloaded stream stays within its budget on disk, and slows down or refuses only its own publishers. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { createServer } from '../../src/index.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { streamOf } from '../replication/meta/reconcile-world.ts';
import { configOf, settingsFor } from './client.ts';
import { MockS3 } from './mock-s3.ts';
import { OffloadCluster } from './offload-cluster.ts';
import {
  down,
  OffloadWorld,
  offloaded,
  payloadOf,
  slowBucket,
  upTo,
  working,
} from './offload-world.ts';

const { play } = OffloadWorld;
const maxStore = 150_000;
const overBudget = /^insufficient resources: too many of its messages wait for the bucket/;

/** Resolves with the number of stored messages, and the error that came then. */
async function publishUntilRefused(
  world: OffloadWorld,
  subject: string,
): Promise<[number, string]> {
  for (let n = 1; ; n++) {
    const { error } = await world.publish(subject, payloadOf(n));
    if (error !== undefined) return [n - 1, `${error.description}`];
  }
}

test('in an outage, offloaded streams are refused while a plain one still has room', () =>
  play(async (world) => {
    world.js.maxStore = maxStore;
    world.service = down;
    await world.configure('CREATE', {}, { name: 'P', subjects: ['p'] });
    for (const name of ['S', 'T', 'U']) {
      await world.configure('CREATE', offloaded, { name, subjects: [name] });
      const [count, error] = await publishUntilRefused(world, name);
      assert.match(error, overBudget);
      assert.ok(count > (name === 'S' ? 225 : 0), `${name} has taken ${count}`);
    }
    assert.match(
      world.warnings.join('\n'),
      /Offload of stream .*S.*refuses messages, because too many/,
    );
    const [count] = await publishUntilRefused(world, 'p');
    assert.ok(count * 431 > maxStore / 4 - 1000, `${count}`);
    world.service = working;
    await world.until('room', async () => (await world.publish('S')).error === undefined);
  }));

for (const publishers of [1, 60])
  test(`${publishers} publishers that outrun the bucket are slowed down to its rate, and none is refused`, () =>
    play(async (world) => {
      world.js.maxStore = maxStore;
      world.service = slowBucket(world, 20_000);
      await world.configure('CREATE', offloaded);
      let [sent, most] = [0, 0];
      const publish = async (): Promise<void> => {
        while (sent++ < 600) {
          assert.equal((await world.publish('s.1', payloadOf(sent))).error, undefined);
          most = Math.max(most, world.js.usedStore);
        }
      };
      await Promise.all(upTo(publishers).map(publish));
      assert.ok(most < 0.75 * maxStore, `${most}`);
      assert.equal((await world.ask('STREAM.INFO.S')).state?.messages, 600);
    }));

test('with a bucket that takes nothing, a request gets its error within three seconds', () =>
  play(async (world) => {
    world.js.maxStore = 30_000;
    world.service = () => new Promise(() => {});
    await world.configure('CREATE', offloaded);
    assert.match((await publishUntilRefused(world, 's.1'))[1], overBudget);
    const beganMs = world.clock.monotonicMs();
    const errors = await Promise.all(upTo(50).map(() => world.publish('s.1', payloadOf(1))));
    for (const { error } of errors) assert.match(`${error?.description}`, overBudget);
    assert.ok(world.clock.monotonicMs() - beganMs < 3000);
  }));

test('a mirror that outruns the bucket stays within its budget, and misses nothing', () =>
  play(async (world) => {
    await world.configure('CREATE', {}, { storage: 'memory' });
    await world.fill(600);
    world.js.maxStore = maxStore;
    world.service = slowBucket(world, 10_000);
    await world.configure('CREATE', offloaded, { name: 'M', subjects: [], mirror: { name: 'S' } });
    await world.until('the copy', async () => {
      assert.ok(world.js.usedStore < 0.75 * maxStore, `${world.js.usedStore}`);
      return (await world.ask('STREAM.INFO.M')).state?.messages === 600;
    });
    await world.assertMessages(600, 1, 'M');
  }));

test('uploaded messages leave a store that is smaller than local_bytes, and than a block', () =>
  play(
    async (world) => {
      world.js.maxStore = 40_000;
      await world.configure('CREATE', { 'tnatsd.offload': 's3' });
      for (const n of upTo(200)) await world.fill(n, n);
      await world.assertMessages(200);
    },
    1,
    { blockBytes: 8 << 20 },
  ));

test('a quiet stream gives up its local messages when a plain stream needs the room', () =>
  play(async (world) => {
    world.js.maxStore = maxStore;
    await world.configure('CREATE', { 'tnatsd.offload': 's3' });
    await world.fill(100);
    await world.sleep(20_000);
    assert.equal(world.status.offloadedBytes, 0);
    await world.configure('CREATE', {}, { name: 'P', subjects: ['p'] });
    for (const n of upTo(310)) {
      assert.equal((await world.publish('p', payloadOf(n))).error, undefined, `message ${n}`);
      await world.sleep(100);
    }
    await world.assertMessages(100);
  }));

test('a stream that nearly fills the store takes messages while it begins to be offloaded', () =>
  play(async (world) => {
    world.js.maxStore = maxStore;
    await world.configure('CREATE', {});
    await world.fill(320);
    world.service = slowBucket(world, 4000);
    await world.configure('UPDATE', offloaded);
    for (const n of upTo(340, 321)) {
      await world.sleep(500);
      await world.fill(n, n);
    }
    await world.assertMessages(340);
  }));

test('a follower that cannot reach the bucket limits the stream before its store is full', () =>
  OffloadCluster.play(
    async (cluster) => {
      const [slow] = await cluster.followers();
      cluster.bucket.services.set(slow!, down);
      const client = cluster.client();
      let [last, error] = [50, ''];
      while (error === '') {
        const response = await client.ask(`s.${(last + 1) % 7}`, payloadOf(last + 1));
        error = response?.error?.description ?? '';
        last = response?.seq || last;
        assert.ok(last < 400, 'it is not refused');
        await cluster.sleep(50);
      }
      assert.match(error, new RegExp(`wait for the bucket on the server ${slow!.name}$`));
      await cluster.sleep(10_000);
      assert.match((await client.ask('s.1', 'x'))?.error?.description, overBudget);
      assert.ok(streamOf(slow!, 'S')!.account.js.usedStore < 0.75 * maxStore);
      cluster.bucket.services.clear();
      await cluster.untilOffloaded();
      await cluster.sleep(3000);
      await cluster.fill(last + 20, last + 1);
      await cluster.assertMessages(last + 20);
    },
    { jetstream: `max_file_store: ${maxStore}` },
  ));

test('messages that wait for the bucket do not hold up a change of leader, and keep their order', () =>
  OffloadCluster.play(
    async (cluster) => {
      cluster.bucket.service = slowBucket(cluster, 20_000);
      const [next] = await cluster.followers();
      await cluster.fill(200, 51);
      const filled = cluster.fill(260, 201);
      await cluster.sleep(100);
      const beganMs = cluster.platform.clock.monotonicMs();
      await cluster.makeLeader(next!);
      assert.ok(cluster.platform.clock.monotonicMs() - beganMs < 1000);
      await filled;
      await cluster.assertMessages(260);
    },
    { jetstream: `max_file_store: ${maxStore}` },
  ));

test("an account's limit may exceed the disk only if the account may offload", async (t) => {
  const { url } = await MockS3.start(t);
  const start = async (accounts: string[]) => {
    const folder = temporaryFolder(t);
    const config = join(folder, 'server.conf');
    const limits =
      'accounts { A { jetstream { max_file: 1GB }, users: [{ user: a, password: a }] } }';
    const inJetStream = `store_dir: "${folder}"\nmax_file_store: 10MB`;
    const settings = { ...settingsFor(url), accounts };
    writeFileSync(config, `listen: "127.0.0.1:-1"\n${configOf(settings, inJetStream)}${limits}`);
    const server = await createServer({ configFile: config });
    await server.close();
  };
  await start(['A']);
  await assert.rejects(start(['B']), /insufficient storage resources/);
});

test('a last block that exceeds a shrunken budget leaves the disk', () =>
  play(
    async (world) => {
      await world.configure('CREATE', { 'tnatsd.offload': 's3' });
      await world.fill(100);
      world.js.maxStore = 50_000;
      await world.fill(101, 101);
      await world.until('the stubs', () => world.status.offloadedBytes >= 100 * 433);
      await world.fill(120, 102);
      await world.assertMessages(120);
    },
    1,
    { blockBytes: 8 << 20 },
  ));

const plain = { name: 'P', subjects: ['p'], max_bytes: 90_000 };

async function assertReservationHolds(world: OffloadWorld): Promise<void> {
  for (const n of upTo(200))
    assert.equal((await world.publish('p', payloadOf(n))).error, undefined, `message ${n}`);
}

test('an outage leaves a plain stream what it has reserved', () =>
  play(async (world) => {
    world.js.maxStore = maxStore;
    world.service = down;
    await world.configure('CREATE', {}, plain);
    await world.configure('CREATE', offloaded);
    assert.match((await publishUntilRefused(world, 's.1'))[1], overBudget);
    await assertReservationHolds(world);
  }));

test('stubs leave a plain stream what it has reserved, and the error says what is full', () =>
  play(async (world) => {
    world.js.maxStore = maxStore;
    await world.configure('CREATE', {}, plain);
    await world.configure('CREATE', offloaded);
    const header = (n: number) =>
      `A: ${upTo(30).map((i) => createHash('sha256').update(`${n} ${i}`).digest('base64'))}`;
    let error: string | undefined;
    for (let n = 1; !/no room/.test(`${error}`); n++) {
      assert.ok(n < 200, error);
      error = (await world.publish('s.1', 'x', header(n))).error?.description;
      await world.sleep(500);
    }
    await assertReservationHolds(world);
  }));

test('a way back that cannot end leaves a plain stream what it has reserved', () =>
  play(async (world) => {
    await world.prepare(400);
    world.js.maxStore = maxStore;
    await world.configure('CREATE', {}, plain);
    await world.configure('UPDATE', { 'tnatsd.offload': 'none' });
    await world.until('the error', () => /max_file_store/.test(`${world.status.error}`));
    await assertReservationHolds(world);
  }));

test('a stream is offloaded although plain streams have reserved the whole store', () =>
  play(async (world) => {
    world.js.maxStore = 10 * maxStore;
    await world.configure('CREATE', offloaded);
    const all = { ...plain, max_bytes: 10 * maxStore };
    assert.equal(await world.configure('CREATE', {}, all), undefined);
    for (const n of upTo(300)) await world.fill(n, n);
    await world.assertMessages(300);
  }));

test('an atomic batch that exceeds the budget is refused as a whole', () =>
  play(async (world) => {
    world.js.maxStore = 3 << 20;
    await world.configure('CREATE', offloaded, { allow_atomic: true });
    const send = (n: number, more = '') =>
      world.request(
        's.1',
        Buffer.alloc(500_000),
        `Nats-Batch-Id: b\r\nNats-Batch-Sequence: ${n}${more}`,
      );
    for (const n of upTo(15)) await send(n);
    assert.match((await send(16, '\r\nNats-Batch-Commit: 1')).text, /wait for the bucket/);
    assert.equal((await world.ask('STREAM.INFO.S')).state?.messages, 0);
  }));
