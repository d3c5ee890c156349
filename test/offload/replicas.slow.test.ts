/** Replicas of an offloaded stream: they share the objects, and get stubs from each other. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Check } from '../../src/jetstream/replication/check/check-entry.ts';
import { streamReplicaOf } from '../replication/harness/replica-of.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { folderOf, onlyOn, quarantined, streamOf } from '../replication/meta/reconcile-world.ts';
import { logged } from '../replication/moves/balance-world.ts';
import { messagesOf } from '../sim/replication/replicas.ts';
import { alone, OffloadCluster, rangesOf } from './offload-cluster.ts';
import { offloaded, payloadOf, upTo } from './offload-world.ts';
import { down, isListing, working } from './sim-s3.ts';

const { play, prepare } = OffloadCluster;
const blocksOf = ({ disk }: SimJsNode): string[] =>
  disk.filesBelow('/data').filter((path) => /\/S\/msgs\/\d+\.blk$/.test(path));
/** A new leader looks at the last message of the newest object. Nobody reads another message. */
function assertNoDownload(cluster: OffloadCluster, leaders: number): void {
  const gets = cluster.bucket.downloads;
  assert.deepEqual(
    gets.filter((url) => !url.endsWith(cluster.bucket.keys.at(-1)!)),
    [],
  );
  assert.ok(gets.length <= leaders, gets.join('\n'));
}

const assertNoDifference = (cluster: OffloadCluster): void =>
  assert.deepEqual(logged(cluster, / differs |fewer messages|damaged/), []);

for (const durability of ['synced', 'replicated']) {
  test(`the bucket has each message once, and all replicas have stubs (${durability})`, () =>
    play(
      async (cluster) => {
        for (const [i, node] of cluster.nodes.entries()) {
          await cluster.makeLeader(node);
          await cluster.fill(100 + 50 * i, 51 + 50 * i);
          await cluster.untilOffloaded();
        }
        await cluster.sleep(90_000);
        assert.deepEqual(
          rangesOf(cluster.bucket.keys).flatMap(([first, last]) => upTo(last!, first)),
          upTo(200),
        );
        for (const node of cluster.nodes) node.powerCut();
        await cluster.startAll();
        await cluster.assertMessages(200);
      },
      { jetstream: `durability: ${durability}` },
    ));
}

test('a follower asks only for the end of the listing', () =>
  play(async (cluster) => {
    const [follower] = await cluster.followers();
    cluster.bucket.forgetRequests();
    await cluster.fill(100, 51);
    await cluster.untilOffloaded();
    const listings = cluster.bucket.requests.filter(
      (url) => url.startsWith(follower!.name) && isListing({ url }),
    );
    assert.ok(
      listings.some((url) => /start-after=prod%2F\w+%2F0+[24]1$/.test(url)),
      listings.join('\n'),
    );
  }));

/** As the delete markers of a bucket, these are too small for a stub. */
const mixed = (n: number): string => (n % 3 === 0 ? `${n}` : payloadOf(n));

for (const key of ['', 'secret']) {
  test(`a new replica is filled while the bucket is down, and keeps its stubs${key && ', with encryption'}`, () =>
    prepare(
      async (cluster) => {
        for (const node of key ? cluster.nodes : [])
          node.config = node.config.replace('prefix: prod', '$&, key: other');
        await cluster.begin();
        await cluster.configure('CREATE', offloaded);
        await cluster.fill(300, 1, mixed);
        await cluster.untilOffloaded();
        await cluster.snapshot();
        const [fresh] = await cluster.followers();
        cluster.bucket.service = down;
        await fresh!.wipe();
        await fresh!.start();
        await cluster.untilFilled(fresh!, 75_000);
        await cluster.sleep(1000);
        const [own, ofLeader] = [fresh!, await cluster.leaderOf('S')].map(blocksOf);
        assert.ok(Math.abs(own!.length - ofLeader!.length) <= 1, `${own!.length} blocks`);
        for (const end of ['kill', 'stop', 'powerCut'] as const) {
          await fresh![end]();
          await fresh!.start();
          await cluster.untilFilled(fresh!, 75_000);
        }
        await cluster.sleep(60_000);
        assert.ok(cluster.statusOn(fresh!).localBytes < 20_000);
        assertNoDifference(cluster);
        cluster.bucket.service = working;
        await cluster.fill(350, 301, mixed);
        await cluster.untilOffloaded();
        await cluster.assertMessages(350, 1, mixed);
      },
      { jetstream: key && `key: ${key}` },
    ));
}

test('a replica whose last block has stubs offloads the messages that come after a restart', async () => {
  for (const end of ['kill', 'stop'] as const) {
    await play(async (cluster) => {
      for (const seq of upTo(50, 36))
        await cluster.api('STREAM.MSG.DELETE.S', { seq, no_erase: true });
      await cluster.snapshot();
      const [fresh] = await cluster.followers();
      await fresh!.wipe();
      await fresh!.start();
      await cluster.untilOffloaded([fresh!]);
      await cluster.sleep(500);
      await fresh![end]();
      await fresh!.start();
      await cluster.makeLeader(fresh!);
      await cluster.fill(100, 51);
      await cluster.untilOffloaded();
      await cluster.sleep(20_000);
      assert.ok(
        cluster.statusOn(fresh!).localBytes < 8000,
        `${cluster.statusOn(fresh!).localBytes}`,
      );
      assertNoDifference(cluster);
    });
  }
});

test('small messages that follow the stubs of a new replica are uploaded when it leads', () =>
  prepare(async (cluster) => {
    for (const node of cluster.nodes) node.config = node.config.replace('"2s"', '"1h"');
    await cluster.begin();
    await cluster.configure('CREATE', { ...offloaded, 'tnatsd.offload.local_bytes': '1' });
    const contentOf = (n: number): string => (n <= 35 ? payloadOf(n) : `${n}`);
    await cluster.fill(35);
    await cluster.until('stubs', () =>
      cluster.nodes.every((node) => cluster.statusOn(node).offloadedBytes > 0),
    );
    await cluster.sleep(5000);
    for (const seq of upTo(35, 26))
      await cluster.api('STREAM.MSG.DELETE.S', { seq, no_erase: true });
    await cluster.snapshot();
    const [fresh] = await cluster.followers();
    await fresh!.wipe();
    await fresh!.start();
    await cluster.untilOffloaded([fresh!]);
    await cluster.makeLeader(fresh!);
    await cluster.fill(40, 36, contentOf);
    await cluster.until('the upload', () =>
      rangesOf(cluster.bucket.keys).some(([, last]) => last === 40),
    );
  }));

test('replicas with stubs and with whole messages are found equal without the bucket, and a difference is still found', () =>
  prepare(async (cluster) => {
    await cluster.begin();
    cluster.bucket.services.set(cluster.node('n3'), down);
    await cluster.configure('CREATE', offloaded);
    await cluster.makeLeader(cluster.node('n1'));
    await cluster.fill(50);
    await cluster.untilOffloaded(cluster.others(cluster.node('n3')));
    cluster.bucket.forgetRequests();
    const verdicts: string[] = [];
    for (const node of cluster.nodes) {
      const { checks } = streamReplicaOf(streamOf(node, 'S')!);
      verdicts.push((await cluster.time.drive(checks.digest({ first: 1, last: 50 } as Check)))!);
    }
    assert.equal(new Set(verdicts).size, 1, verdicts.join());
    assert.match(verdicts[0]!, /^50 21650 50 50 /);
    assert.deepEqual(cluster.requests('GET'), []);
    const odd = cluster.node('n2');
    streamReplicaOf(streamOf(odd, 'S')!).store.local.stageRemove(7, 'delete');
    await cluster.fill(51, 51);
    await cluster.until(
      'the repair',
      () => logged(cluster, /was repaired from its peers/).length > 0,
      200_000,
    );
    await cluster.untilOffloaded([odd]);
    cluster.bucket.services.clear();
    await cluster.assertMessages(51);
  }));

for (const damage of ['flipped', 'missing', 'all missing'] as const) {
  test(`a block of stubs that is ${damage} is repaired while the bucket is down`, () =>
    play(async (cluster) => {
      await cluster.snapshot();
      const [victim] = await cluster.followers();
      const { disk } = victim!;
      await victim!.stop();
      const blocks = blocksOf(victim!);
      const second = blocks.find((path) => path.endsWith('/2.blk'))!;
      if (damage === 'flipped') disk.flipBit(second, 900);
      else for (const path of damage === 'missing' ? [second] : blocks) disk.unlinkSync(path);
      cluster.bucket.service = down;
      await victim!.start();
      await cluster.until(
        'the repair',
        () => logged(cluster, /was repaired from its peers/).length > 0,
      );
      await cluster.untilOffloaded([victim!]);
      cluster.bucket.service = working;
      await cluster.assertMessages(50);
      await victim!.kill();
      await victim!.start();
      await cluster.makeLeader(victim!);
      await cluster.fill(100, 51);
      await cluster.untilOffloaded();
      await cluster.assertMessages(100);
    }));
}

test('a stream is scaled and moved without a download, and keeps its objects', () =>
  play(
    async (cluster) => {
      await cluster.sleep(5000);
      const { keys } = cluster.bucket;
      cluster.bucket.forgetRequests();
      const places = [
        { num_replicas: 3 },
        { num_replicas: 1 },
        onlyOn(cluster.node('n4')),
        onlyOn(cluster.node('n2')),
      ];
      for (const place of places) {
        await cluster.until(
          'the update',
          async () => !(await cluster.configure('UPDATE', offloaded, place)),
        );
        await cluster.sleep(30_000);
        assert.equal(cluster.holders.length, place.num_replicas);
        await cluster.untilOffloaded();
      }
      assert.deepEqual([cluster.holders, cluster.bucket.keys], [[cluster.node('n2')], keys]);
      assertNoDownload(cluster, places.length);
      assert.equal(
        cluster.bucket.s3.objects.size,
        keys.length + 3,
        'one record, the owner and the name',
      );
      await cluster.assertMessages(50);
      await cluster.node('n2').stop();
      await cluster.sleep(60_000);
      await cluster.node('n2').start();
      await cluster.assertMessages(50);
    },
    { servers: 4 },
    onlyOn({ name: 'n1' } as SimJsNode),
  ));

test('placement and reservations count local_bytes', () =>
  prepare(
    async (cluster) => {
      await cluster.begin();
      assert.match(
        `${await cluster.configure('CREATE', {}, { max_bytes: 1e9 })}`,
        /insufficient storage/,
      );
      await cluster.createFilled({ max_bytes: 1e9 });
      assert.deepEqual(
        cluster.nodes.map(({ jetstream }) => jetstream!.reserved.file),
        [1024n, 1024n, 1024n],
      );
      await cluster.api('STREAM.CREATE.PLAIN', {
        name: 'PLAIN',
        num_replicas: 3,
        max_bytes: 900_000,
      });
      assert.equal(await cluster.configure('UPDATE', offloaded, { max_bytes: 2e9 }), undefined);
      const more = { ...offloaded, 'tnatsd.offload.local_bytes': '2MB' };
      assert.match(
        `${await cluster.configure('UPDATE', more, { max_bytes: 2e9 })}`,
        /insufficient storage/,
      );
    },
    { jetstream: 'max_file_store: 1MB' },
  ));

test('a cluster adopts the offloaded stream of a single server', () =>
  prepare(async (cluster) => {
    const single = cluster.node('n1');
    const { config } = single;
    single.config = alone(config);
    await single.start();
    await cluster.createFilled({ num_replicas: 1 });
    await single.stop();
    single.config = config;
    assert.deepEqual(await cluster.time.drive(folderOf(cluster, single).adopt(false)), ['A > S']);
    cluster.bucket.forgetRequests();
    await cluster.startAll();
    await cluster.leaderOf('S');
    assert.equal(await cluster.configure('UPDATE', offloaded), undefined);
    await cluster.untilOffloaded(cluster.nodes);
    assertNoDownload(cluster, 1);
    await single.wipe();
    await cluster.assertMessages(50);
  }));

test('a deleted stream comes back from quarantine with its objects', () =>
  play(
    async (cluster) => {
      const node = cluster.node('n1');
      for (const one of cluster.nodes) one.config = one.config.replace('"20s"', '"1h"');
      await node.stop();
      await cluster.metaLeader();
      await cluster.api('STREAM.DELETE.S').catch(() => {});
      await node.start();
      await cluster.until('the quarantine', async () =>
        (await quarantined(cluster, node)).includes('stream S'),
      );
      assert.equal(await cluster.configure('CREATE', {}, onlyOn(node)), undefined);
      await node.stop();
      const folder = folderOf(cluster, node);
      const [entry] = await cluster.time.drive(folder.list());
      await assert.rejects(
        cluster.time.drive(folder.restore(entry!.id, false)),
        /streams\/S already exists/,
      );
      await cluster.time.drive(folder.restore(entry!.id, true));
      await node.start();
      await cluster.assertMessages(50);
      await cluster.until('the way back', () => cluster.statusOn(node).offloadedBytes === 0);
      assert.equal(
        await cluster.configure('UPDATE', {}, { ...onlyOn(node), description: 'whole' }),
        undefined,
      );
      assert.equal(streamOf(node, 'S')!.offload, undefined);
      await cluster.assertMessages(50);
    },
    {},
    onlyOn({ name: 'n1' } as SimJsNode),
  ));

test('an upload whose response is lost, and then a killed leader, leave everything readable', () =>
  play(async (cluster) => {
    const leader = await cluster.leaderOf('S');
    cluster.bucket.services.set(leader, ({ method }, pass) => {
      const reply = pass();
      return method === 'PUT' ? new Promise(() => {}) : reply;
    });
    const before = cluster.bucket.keys.length;
    await cluster.fill(100, 51);
    await cluster.until('the upload', () => cluster.bucket.keys.length > before);
    await leader.kill();
    cluster.bucket.services.clear();
    await cluster.untilOffloaded();
    await leader.start();
    await cluster.sleep(60_000);
    await cluster.untilOffloaded();
    await cluster.assertMessages(100);
  }));

test('at max_bytes, changes of leader leave the state of a plain stream', () =>
  play(
    async (cluster) => {
      const plain = { name: 'P', subjects: ['p.*'], num_replicas: 3, max_bytes: 60 * 433 };
      await cluster.api('STREAM.CREATE.P', plain);
      const client = cluster.client();
      for (let last = 75; last <= 200; last += 25) {
        await cluster.fill(last, last - 24);
        await cluster.makeLeader((await cluster.followers())[0]!);
        await cluster.sleep(7000);
      }
      for (const n of upTo(200)) await client.store(`p.${n % 7}`, payloadOf(n));
      await cluster.sleep(30_000);
      for (const node of cluster.nodes) {
        const [one, other] = ['S', 'P'].map((name) => {
          const { msgs, bytes, firstSequence, lastSequence } = streamOf(node, name)!.store.state();
          return { msgs, bytes, firstSequence, lastSequence };
        });
        assert.deepEqual(one, other);
      }
      await cluster.assertMessages(200, 141);
      assert.ok(rangesOf(cluster.bucket.keys).every(([, last]) => last! >= 141));
    },
    {},
    { max_bytes: 60 * 433 },
  ));

test('an outage of ten minutes with killed leaders fails no publish and skips no message', () =>
  play(async (cluster) => {
    await cluster.api('CONSUMER.CREATE.S.C', {
      stream_name: 'S',
      config: { durable_name: 'C', ack_policy: 'none' },
    });
    cluster.bucket.service = down;
    for (let last = 80; last <= 350; last += 30) {
      await cluster.fill(last, last - 29);
      assert.deepEqual(await cluster.client().fetch('S', 'C', 5), []);
      const leader = await cluster.leaderOf('S');
      await leader.kill();
      await cluster.sleep(30_000);
      await leader.start();
      await cluster.sleep(30_000);
    }
    cluster.bucket.service = working;
    const endedMs = cluster.time.nowMs();
    await cluster.untilOffloaded();
    assert.ok(cluster.time.nowMs() - endedMs < 30_000);
    const got = await cluster.client().fetch('S', 'C', 350, 30_000);
    assert.deepEqual(
      got.map(({ payload }) => `${payload}`),
      upTo(350).map(payloadOf),
    );
    await cluster.assertMessages(350);
    assertNoDifference(cluster);
  }));

test('a follower that has not heard of a removal yet uses the object without that message later', () =>
  play(async (cluster) => {
    const [follower] = await cluster.followers();
    const leader = await cluster.leaderOf('S');
    cluster.bucket.service = down;
    await cluster.fill(80, 51);
    await cluster.sleep(1000);
    cluster.partition(follower!);
    await cluster.api('STREAM.MSG.DELETE.S', { seq: 55, no_erase: true }, leader);
    cluster.bucket.service = working;
    await cluster.sleep(20_000);
    assert.equal(cluster.statusOn(follower!).error, undefined);
    const held = await cluster.time.drive(messagesOf(streamOf(follower!, 'S')!));
    assert.equal(held.length, 80);
    cluster.heal();
    await cluster.untilOffloaded();
    assertNoDifference(cluster);
    assert.deepEqual(
      cluster.requests('PUT').filter((url) => url.startsWith(follower!.name)),
      [],
    );
  }));

test('a conversion that is repeated on a full disk does not take its stubs for a difference', () =>
  play(async (cluster) => {
    const [node] = await cluster.followers();
    cluster.bucket.service = down;
    await cluster.fill(80, 51);
    await cluster.sleep(10_000);
    node!.disk.fail('syncDirectory', 'ENOSPC', { times: 1 });
    cluster.bucket.service = working;
    await cluster.untilOffloaded();
    await cluster.assertMessages(80);
    assertNoDifference(cluster);
  }));
