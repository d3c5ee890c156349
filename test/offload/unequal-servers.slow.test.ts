/** Servers of one cluster that differ in their offload blocks, or have none. Nothing may be lost. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withOffloadId } from '../../src/jetstream/config/asset-metadata.ts';
import { offloadIdOf } from '../../src/jetstream/config/offload-keys.ts';
import { clusterOf } from '../../src/jetstream/meta/cluster-of.ts';
import { storeSizes } from '../../src/store/sizes.ts';
import { streamOf } from '../replication/meta/reconcile-world.ts';
import { found, logged } from '../replication/moves/balance-world.ts';
import { s3Error } from './loopback.ts';
import { MockS3 } from './mock-s3.ts';
import { OffloadCluster, withoutBlock } from './offload-cluster.ts';
import { offloaded } from './offload-world.ts';
import { down, isListing } from './sim-s3.ts';

const { play, prepare } = OffloadCluster;

test('the key is refused while any server cannot offload, also one that is down, and the error names it', () =>
  prepare(async (cluster) => {
    const odd = cluster.others()[2]!;
    const { config } = odd;
    odd.config = withoutBlock(config);
    await cluster.begin();
    assert.match(
      `${await cluster.configure('CREATE', offloaded, { num_replicas: 1 })}`,
      /cannot be "s3", because .*n3/,
    );
    assert.equal(await cluster.configure('CREATE', {}), undefined);
    await cluster.fill(50);
    await odd.stop();
    await cluster.metaLeader();
    assert.match(
      `${await cluster.configure('UPDATE', offloaded)}`,
      /these servers cannot offload streams: n3\. Every server needs/,
    );
    odd.config = config;
    await odd.start();
    await cluster.until('the update', async () => !(await cluster.configure('UPDATE', offloaded)));
    await cluster.untilOffloaded();
    assert.equal(
      await cluster.configure('CREATE', offloaded),
      undefined,
      'a repeated create finds the same stream',
    );
    await cluster.assertMessages(50);
  }));

test('a server that joins later and cannot offload gets no replica', () =>
  play(async (cluster) => {
    const late = cluster.add();
    late.config = withoutBlock(late.config);
    await late.start();
    await cluster.ready();
    assert.match(
      `${await cluster.configure('UPDATE', offloaded, { num_replicas: 4 })}`,
      /n4 does not support tnatsd.offload/,
    );
    assert.equal(await cluster.configure('UPDATE', offloaded, { max_msgs: 1000 }), undefined);
    await cluster.assertMessages(50);
  }));

test('a replica whose block was removed keeps new messages whole, and is reported', () =>
  play(async (cluster) => {
    const [odd] = await cluster.followers();
    const { config } = odd!;
    await odd!.stop();
    odd!.config = withoutBlock(config);
    await odd!.start();
    await cluster.makeLeader(odd!);
    await cluster.fill(100, 51);
    await cluster.untilOffloaded(cluster.others(odd!));
    assert.equal(cluster.statusOn(odd!).offloadedBytes, 40 * 433);
    const finding = await found(cluster, 'offload_failing');
    assert.match(
      `${finding?.server}: ${finding?.cause}`,
      new RegExp(`^${odd!.name}: .*${odd!.name} has no offload block`),
    );
    await odd!.stop();
    odd!.config = config;
    await odd!.start();
    await cluster.untilOffloaded(cluster.nodes);
    await cluster.assertMessages(100);
  }));

test('followers upload in place of a leader with wrong credentials, and a follower with them is reported', () =>
  prepare(async (cluster) => {
    const odd = cluster.node('n1');
    odd.config = odd.config.replace('TestSecret', 'Wrong');
    await cluster.begin();
    await cluster.configure('CREATE', offloaded);
    await cluster.makeLeader(odd);
    await cluster.fill(200);
    await cluster.untilOffloaded(cluster.others(odd));
    assert.equal(cluster.statusOn(odd).offloadedBytes, 0);
    assert.equal(new Set(cluster.requests('PUT').filter((one) => !one.startsWith('n1'))).size, 10);
    await cluster.makeLeader(cluster.node('n2'));
    assert.match(
      `${(await found(cluster, 'offload_failing'))?.cause}`,
      /on n1 has a problem: .*SignatureDoesNotMatch/,
    );
    await cluster.assertMessages(200);
  }));

test('only one follower uploads when the waits of both end between the same two listings', () =>
  prepare(async (cluster) => {
    const odd = cluster.node('n1');
    odd.config = odd.config.replace('TestSecret', 'Wrong');
    await cluster.begin();
    await cluster.configure('CREATE', offloaded);
    await cluster.makeLeader(odd);
    for (const [i, node] of cluster.others(odd).entries()) {
      const { random } = streamOf(node, 'S')!.host;
      const below = random.below.bind(random);
      random.below = (limit) => (limit === storeSizes.standInMs ? 4000 + 2000 * i : below(limit));
    }
    await cluster.fill(200);
    await cluster.untilOffloaded(cluster.others(odd));
    const uploaders = cluster.requests('PUT').map((one) => one.slice(0, 2));
    assert.deepEqual([...new Set(uploaders)], ['n2']);
  }));

for (const what of ['bucket', 'key']) {
  test(`a server with another ${what} keeps its own copies, and reads all again when that is fixed`, () =>
    prepare(async (cluster) => {
      const odd = cluster.node('n3');
      for (const node of cluster.nodes)
        node.config = node.config.replace('prefix: prod', '$&, key: right');
      const { config } = odd;
      if (what === 'bucket') cluster.bucket.serve(odd, new MockS3());
      else odd.config = config.replace('key: right', 'key: wrong');
      await cluster.begin();
      await cluster.configure('CREATE', offloaded);
      for (const [i, node] of cluster.nodes.entries()) {
        await cluster.makeLeader(node);
        await cluster.fill(50 + 50 * i, 1 + 50 * i);
        await cluster.untilOffloaded();
      }
      await cluster.sleep(60_000);
      await cluster.assertMessages(150);
      await cluster.snapshot();
      await odd.wipe();
      await odd.start();
      await cluster.untilOffloaded(cluster.nodes);
      await odd.stop();
      cluster.bucket.serve(odd);
      odd.config = config;
      await odd.start();
      await cluster.assertMessages(150);
    }));
}

test('a new replica with another bucket reports that it cannot read its stubs', () =>
  play(async (cluster) => {
    await cluster.snapshot();
    const [odd] = await cluster.followers();
    await odd!.wipe();
    cluster.bucket.serve(odd!, new MockS3());
    await odd!.start();
    const finding = await cluster.until(
      'the finding',
      () => found(cluster, 'offload_missing'),
      30_000,
      2000,
    );
    assert.equal(finding.server, odd!.name);
  }));

test('the metadata can be dropped only when every replica has all its messages back', () =>
  play(async (cluster) => {
    const [slow] = await cluster.followers();
    cluster.bucket.services.set(slow!, down);
    // Otherwise it would get the messages from the other replicas.
    streamOf(slow!, 'S')!.replica!.others.lenders = () => [];
    assert.match(`${await cluster.configure('UPDATE', {})}`, /tnatsd.offload/);
    assert.equal(await cluster.configure('UPDATE', { 'tnatsd.offload': 'none' }), undefined);
    await cluster.sleep(10_000);
    assert.match(
      `${await cluster.configure('UPDATE', {})}`,
      new RegExp(`on ${slow!.name}, 16.91 KB of messages are still only in the bucket`),
    );
    await slow!.stop();
    await cluster.metaLeader();
    assert.match(
      `${await cluster.configure('UPDATE', {})}`,
      new RegExp(`the replica on ${slow!.name} does not respond`),
    );
    cluster.bucket.services.clear();
    await slow!.start();
    await cluster.until('the way back', async () => !(await cluster.configure('UPDATE', {})));
    await cluster.until('an empty bucket', () => cluster.bucket.s3.objects.size === 0);
    await cluster.assertMessages(50);
    for (const node of cluster.nodes) {
      await node.stop();
      assert.deepEqual(
        node.disk.filesBelow('/data').filter((path) => path.includes('offloaded.tnatsd')),
        [],
      );
    }
  }));

test('replicas keep the id if a meta leader that checks nothing drops it', () =>
  play(async (cluster) => {
    const { meta } = clusterOf((await cluster.metaLeader()).jetstream)!;
    const known = meta.applied.stream('A', 'S')!;
    meta.propose({
      op: 'update',
      assignment: { ...known, reply: undefined, config: withOffloadId(known.config, undefined) },
    });
    await cluster.sleep(1000);
    await cluster.makeLeader((await cluster.followers())[0]!);
    await cluster.fill(100, 51);
    await cluster.untilOffloaded();
    await cluster.snapshot();
    const [fresh] = await cluster.followers();
    await fresh!.wipe();
    await fresh!.start();
    await cluster.sleep(60_000);
    const ids = new Set(cluster.others(fresh!).map((node) => streamOf(node, 'S')!.offload?.id));
    assert.deepEqual([...ids], [offloadIdOf(known.config)]);
    await cluster.assertMessages(100);
  }));

test('a key that a meta leader without the feature has accepted is reported, and takes effect with an update', () =>
  prepare(async (cluster) => {
    await cluster.begin();
    await cluster.configure('CREATE', {});
    await cluster.fill(50);
    const { meta } = clusterOf((await cluster.metaLeader()).jetstream)!;
    const known = meta.applied.stream('A', 'S')!;
    const config = { ...known.config, metadata: new Map(Object.entries(offloaded)) };
    meta.propose({ op: 'update', assignment: { ...known, reply: undefined, config } });
    await cluster.until(
      'the warning',
      () => logged(cluster, /'A > S' is not offloaded/).length > 0,
    );
    assert.equal(await cluster.configure('UPDATE', offloaded), undefined);
    await cluster.untilOffloaded();
    await cluster.assertMessages(50);
  }));

for (const isOnAgain of [false, true]) {
  test(`a replica that has missed the way back gives up its stubs${isOnAgain ? ', and gets those of the next offloading' : ''}`, () =>
    play(async (cluster) => {
      const [stale] = await cluster.followers();
      const spare = cluster.add();
      await stale!.stop();
      await cluster.copyDisk(stale!, spare);
      await stale!.start();
      await cluster.leaderOf('S');
      await cluster.until(
        'the update',
        async () => !(await cluster.configure('UPDATE', { 'tnatsd.offload': 'none' })),
      );
      await cluster.until('the way back', async () => !(await cluster.configure('UPDATE', {})));
      await cluster.until('an empty bucket', () => cluster.bucket.s3.objects.size === 0);
      if (isOnAgain) await cluster.configure('UPDATE', offloaded);
      if (isOnAgain) await cluster.untilOffloaded();
      await cluster.snapshot();
      await stale!.wipe();
      await cluster.copyDisk(spare, stale!);
      await stale!.start();
      await cluster.until(
        'the repair',
        () => logged(cluster, /was repaired from its peers/).length > 0,
      );
      assert.equal(logged(cluster, /has stopped offloading while this server was away/).length, 1);
      assert.equal(
        new Set(cluster.holders.map((node) => streamOf(node, 'S')!.offload?.id)).size,
        1,
      );
      assert.equal(isOnAgain, (streamOf(stale!, 'S')!.offload?.status().offloadedBytes ?? 0) > 0);
      await cluster.makeLeader(stale!);
      await cluster.configure('UPDATE', isOnAgain ? offloaded : {}, { num_replicas: 1 });
      await cluster.sleep(60_000);
      assert.deepEqual(cluster.holders, [stale]);
      await cluster.assertMessages(50);
    }));
}

test('a replica that was down while the stream was scaled down, brought back and scaled up has all messages', () =>
  play(async (cluster) => {
    const [stale] = await cluster.followers();
    const update = (metadata: object, num_replicas: number) =>
      cluster.until(
        'the update',
        async () => !(await cluster.configure('UPDATE', metadata, { num_replicas })),
        200_000,
        1000,
      );
    await stale!.kill();
    await update({ 'tnatsd.offload': 'none' }, 1);
    await update({}, 1);
    await update({}, 3);
    await cluster.until('an empty bucket', () => cluster.bucket.keys.length === 0);
    for (const node of cluster.others(stale!)) {
      await node.stop();
      await node.start();
      await cluster.sleep(10_000);
    }
    await stale!.start();
    await cluster.sleep(60_000);
    assert.deepEqual(
      cluster.holders.map((node) => streamOf(node, 'S')!.offload?.id),
      [undefined, undefined, undefined],
    );
    await cluster.assertMessages(50);
  }));

for (const what of ['bucket', 'key']) {
  test(`a follower with another ${what} says that it finds no uploads of its leader`, () =>
    prepare(async (cluster) => {
      const odd = cluster.node('n3');
      if (what === 'bucket') cluster.bucket.serve(odd, new MockS3());
      else
        for (const node of cluster.nodes)
          node.config = node.config.replace(
            'prefix: prod',
            `$&, key: ${node === odd ? 'wrong' : 'right'}`,
          );
      await cluster.begin();
      await cluster.configure('CREATE', offloaded);
      await cluster.makeLeader(cluster.node('n1'));
      await cluster.fill(100);
      await cluster.untilOffloaded();
      assert.match(
        `${(await found(cluster, 'offload_failing'))?.cause}`,
        /on n3 .*finds no uploads of the leader/,
      );
      // The finding expires when there is nothing more to upload.
      await cluster.sleep(120_000);
      assert.equal(await found(cluster, 'offload_failing'), undefined);
    }));
}

for (const fault of ['missing', 'altered']) {
  test(`a follower that replaces ${fault} objects does not blame its configuration`, () =>
    prepare(async (cluster) => {
      await cluster.begin();
      await cluster.configure('CREATE', offloaded);
      await cluster.makeLeader(cluster.node('n1'));
      cluster.bucket.services.set(cluster.node('n3'), (request, pass) => {
        const reply = pass();
        if (request.method !== 'GET' || isListing(request)) return reply;
        return fault === 'missing'
          ? s3Error(404, 'NoSuchKey')
          : { ...reply, body: Buffer.from(reply.body!).reverse() };
      });
      await cluster.fill(100);
      await cluster.sleep(20_000);
      cluster.bucket.services.clear();
      await cluster.untilOffloaded();
      assert.ok(cluster.requests('PUT').filter((url) => url.startsWith('n3')).length > 2);
      assert.equal(await found(cluster, 'offload_failing'), undefined);
    }));
}
