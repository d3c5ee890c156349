/** Nobody deletes an object that another server needs: not a replica with an old view, and not a copy of the store. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { folderOf } from '../replication/meta/reconcile-world.ts';
import { logged } from '../replication/moves/balance-world.ts';
import { alone, OffloadCluster, rangesOf } from './offload-cluster.ts';
import { offloaded, upTo } from './offload-world.ts';

const { play, prepare } = OffloadCluster;

test('purged messages and deleted streams leave the bucket, also after restarts', () =>
  play(async (cluster) => {
    for (const node of cluster.nodes) {
      node.config = node.config.replace('"20s"', '"10m"');
      for (let i = 0; i < 2; i++) {
        await node.kill();
        await node.start();
        await cluster.sleep(3000);
      }
    }
    await cluster.leaderOf('S');
    await cluster.api('STREAM.PURGE.S', { seq: 45 });
    await cluster.until('the sweep', () => cluster.bucket.keys.length === 1, 40_000);
    await cluster.sleep(20_000);
    assert.equal(cluster.bucket.s3.objects.size, 1 + 3);
    await cluster.assertMessages(50, 45);
    await cluster.api('STREAM.DELETE.S');
    await cluster.sleep(590_000);
    assert.equal(cluster.bucket.keys.length, 1);
    await cluster.until('an empty bucket', () => cluster.bucket.s3.objects.size === 0, 20_000);
    assert.deepEqual(logged(cluster, /copy of|new history/), []);
  }));

test('an unused object that has disappeared raises no alarm about a copy', () =>
  play(async (cluster) => {
    const key = cluster.bucket.keys[1]!;
    const [first, last] = rangesOf([key])[0]!;
    for (const seq of upTo(last!, first))
      await cluster.api('STREAM.MSG.DELETE.S', { seq, no_erase: true });
    assert.ok(cluster.bucket.s3.objects.delete(key));
    // They will never hear of that object.
    for (const node of await cluster.followers()) {
      await node.kill();
      await node.start();
    }
    await cluster.sleep(60_000);
    assert.deepEqual(logged(cluster, /copy of|new history/), []);
  }));

test('a leader that is cut off deletes nothing, and raises no false alarm', () =>
  play(async (cluster) => {
    const deposed = await cluster.leaderOf('S');
    cluster.partition(deposed);
    await cluster.leaderOf('S');
    await cluster.fill(100, 51);
    await cluster.sleep(60_000);
    cluster.heal();
    await cluster.makeLeader(deposed);
    await cluster.sleep(20_000);
    assert.deepEqual(
      [cluster.requests('DELETE'), cluster.statusOn(deposed).error],
      [[], undefined],
    );
    await cluster.assertMessages(100);
  }));

test('a damaged replica deletes nothing, in its cluster or detached from it', () =>
  play(async (cluster) => {
    await cluster.snapshot();
    const victim = await cluster.leaderOf('S');
    await victim.stop();
    for (const path of victim.disk
      .filesBelow('/data')
      .filter((one) => /S\/msgs\/[12]\.blk/.test(one)))
      victim.disk.unlinkSync(path);
    cluster.partition(victim);
    await victim.start();
    await cluster.sleep(60_000);
    assert.deepEqual(cluster.requests('DELETE'), []);
    cluster.heal();
    await cluster.assertMessages(50);

    await victim.stop();
    await cluster.time.drive(folderOf(cluster, victim).detach('A', 'S'));
    victim.config = alone(victim.config);
    await victim.start();
    await cluster.api('STREAM.PURGE.S', '', victim);
    await cluster.sleep(60_000);
    await cluster.api('STREAM.DELETE.S', '', victim);
    await cluster.sleep(60_000);
    await victim.stop();
    assert.deepEqual(cluster.requests('DELETE'), []);
    await cluster.assertMessages(50);
  }));

/** n1 runs alone and has S. n2 is started from a copy of its disk. */
function withCopy(
  hostName: string,
  work: (cluster: OffloadCluster, original: SimJsNode, copy: SimJsNode) => Promise<void>,
) {
  return prepare(
    async (cluster) => {
      const [original, copy] = [cluster.node('n1'), cluster.node('n2')];
      for (const node of cluster.nodes) node.config = alone(node.config).replace('"20s"', '"10m"');
      copy.hostName = hostName;
      await original.start();
      await cluster.createFilled({ num_replicas: 1 });
      await original.stop();
      await cluster.copyDisk(original, copy);
      await cluster.startAll();
      await work(cluster, original, copy);
      await copy.stop();
      await original.stop();
      await original.start();
      await cluster.assertMessages(50);
      assert.deepEqual(cluster.requests('DELETE'), []);
    },
    { servers: 2 },
  );
}

for (const [where, hostName] of [
  ['another host', 'n2'],
  ['a host of the same name', 'n1'],
] as const) {
  test(`a copy on ${where} that purges the stream deletes no object, and says why`, () =>
    withCopy(hostName, async (cluster, _, copy) => {
      await cluster.api('STREAM.PURGE.S', '', copy);
      await cluster.sleep(1_500_000);
      // Of two servers with the same name, the one that notices the other forks.
      const { oldHistories, kept } = cluster.statusOn(copy);
      if (hostName === 'n1') assert.match(`${kept?.claimant}`, /^the history \w{32}$/);
      else assert.deepEqual(oldHistories, [cluster.bucket.keys[0]!.split('/')[1]]);
    }));

  test(`a copy on ${where} that deletes the stream deletes no object, even if the original stops later`, () =>
    withCopy(hostName, async (cluster, original, copy) => {
      await cluster.api('STREAM.DELETE.S', '', copy);
      await cluster.sleep(700_000);
      assert.equal(
        logged(
          cluster,
          hostName === 'n1'
            ? /not deleted, because the server at n1.* still uses them/
            : /new history .* its store comes from n1:/,
        ).length,
        1,
      );
      await original.stop();
      await cluster.sleep(1_500_000);
    }));
}

test('an original that is down for longer than delete_after is safe from a copy on another host', () =>
  withCopy('n2', async (cluster, original, copy) => {
    await cluster.sleep(10_000);
    await original.kill();
    await cluster.api('STREAM.PURGE.S', '', copy);
    await copy.stop();
    await copy.start();
    await cluster.sleep(1_500_000);
    await original.start();
    await cluster.sleep(600_000);
  }));

for (const last of [55, 70, 100]) {
  test(`the original uploads its messages up to ${last} although a copy has uploaded others under their sequences`, () =>
    prepare(
      async (cluster) => {
        const [original, copy] = [cluster.node('n1'), cluster.node('n2')];
        for (const node of cluster.nodes) node.config = alone(node.config);
        await original.start();
        await cluster.createFilled({ num_replicas: 1 });
        await cluster.configure(
          'UPDATE',
          { ...offloaded, 'tnatsd.offload.local_bytes': '1MB' },
          { num_replicas: 1 },
        );
        await original.stop();
        await cluster.copyDisk(original, copy);
        await copy.start();
        await cluster.fill(90, 51, () => 'x'.repeat(400));
        await cluster.sleep(5000);
        await copy.stop();
        const before = cluster.bucket.keys;
        await original.start();
        await cluster.fill(last, 51);
        await cluster.sleep(10_000);
        const own = rangesOf(cluster.bucket.keys.filter((key) => !before.includes(key)));
        assert.deepEqual(
          own.flatMap(([first, end]) => upTo(end!, first)),
          upTo(last, 51),
        );
        await cluster.configure('UPDATE', offloaded, { num_replicas: 1 });
        await cluster.untilOffloaded();
        await cluster.assertMessages(last);
      },
      { servers: 2 },
    ));
}

test('a lease of version 0.8.0 that cannot be understood keeps all objects', () =>
  play(async (cluster) => {
    const { keys } = cluster.bucket;
    cluster.bucket.s3.objects.set(
      keys[0]!.replace(/[^/]+$/, 'lease-0-0'),
      Buffer.from('{"unused":[[],{"last":99}]'),
    );
    await cluster.api('STREAM.PURGE.S');
    await cluster.sleep(100_000);
    assert.deepEqual(cluster.bucket.keys, keys);
    assert.match(
      `${cluster.statusOn(await cluster.leaderOf('S')).kept?.claimant}`,
      /an unknown server/,
    );
  }));

test('a replica that moves to another host is no copy, but a whole cluster that moves is one', () =>
  play(async (cluster) => {
    const { keys } = cluster.bucket;
    for (const node of cluster.nodes) {
      await node.stop();
      await cluster.leaderOf('S');
      node.hostName += '-new';
      await node.start();
      await cluster.sleep(5000);
      await cluster.makeLeader(node);
    }
    assert.deepEqual(logged(cluster, /new history/), []);
    await Promise.all(cluster.nodes.map((node) => node.stop()));
    for (const node of cluster.nodes) node.hostName += '-copy';
    await cluster.startAll();
    await cluster.leaderOf('S');
    await cluster.fill(100, 51);
    await cluster.untilOffloaded();
    // This replica learns of the fork only from a snapshot.
    await cluster.snapshot();
    const [wiped] = await cluster.followers();
    await wiped!.wipe();
    await wiped!.start();
    await cluster.untilFilled(wiped!, 80 * 433);
    await cluster.assertMessages(100);
    for (const node of cluster.nodes) await cluster.makeLeader(node);
    await cluster.api('STREAM.PURGE.S');
    await cluster.sleep(60_000);
    assert.deepEqual([cluster.bucket.keys, logged(cluster, /new history/).length], [keys, 1]);
  }));

test('a copy without a lineage, as version 0.8.0 leaves it, learns from the bucket that it is one', () =>
  prepare(
    async (cluster) => {
      const [original, copy] = [cluster.node('n1'), cluster.node('n2')];
      for (const node of cluster.nodes) node.config = alone(node.config);
      await original.start();
      await cluster.createFilled({ num_replicas: 1 });
      await original.stop();
      await cluster.copyDisk(original, copy);
      copy.disk.unlinkSync(copy.disk.filesBelow('/data').find((path) => path.includes('lineage'))!);
      await copy.start();
      await cluster.api('STREAM.PURGE.S');
      await cluster.sleep(100_000);
      assert.deepEqual(cluster.requests('DELETE'), []);
    },
    { servers: 2 },
  ));

test('a deleted stream that has run again keeps its objects, although its server stops soon', () =>
  withCopy('n1', async (cluster, original, copy) => {
    await original.stop();
    await cluster.api('STREAM.DELETE.S', '', copy);
    await original.start();
    await cluster.sleep(5000);
    await original.stop();
    await cluster.sleep(1_500_000);
  }));
