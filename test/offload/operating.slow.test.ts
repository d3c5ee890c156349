/** Credentials and keys that change or are wrong, buckets that protect objects, and the way back of a quiet stream. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { streamOf } from '../replication/meta/reconcile-world.ts';
import { found, logged } from '../replication/moves/balance-world.ts';
import { messagesOf } from '../sim/replication/replicas.ts';
import { s3Error } from './loopback.ts';
import { OffloadCluster, withoutBlock } from './offload-cluster.ts';
import { down, OffloadWorld, offloaded, payloadOf, upTo } from './offload-world.ts';

const { play, prepare } = OffloadCluster;

async function reloadAll(
  cluster: OffloadCluster,
  from: string | RegExp,
  to: string,
): Promise<void> {
  for (const node of cluster.nodes) {
    node.config = node.config.replace(from, to);
    await node.reload();
  }
}

test('a reload brings new credentials, and offloading goes on at once', () =>
  prepare(async (cluster) => {
    for (const node of cluster.nodes) node.config = node.config.replace('TestSecret', 'Wrong');
    await cluster.begin();
    await cluster.configure('CREATE', offloaded);
    await cluster.fill(50);
    await cluster.sleep(60_000);
    assert.deepEqual(cluster.bucket.keys, []);
    await reloadAll(cluster, 'Wrong', 'TestSecret');
    await cluster.sleep(1000);
    assert.notDeepEqual(cluster.bucket.keys, []);
    await cluster.untilOffloaded();
    assert.equal(await found(cluster, 'offload_failing'), undefined);
    assert.equal(logged(cluster, /Reloaded: JetStream offload/).length, 3);
  }));

for (const how of ['a reload', 'a restart'])
  test(`a key that ${how} has dropped is reported before anybody reads, and old_keys brings it back`, () =>
    prepare(async (cluster) => {
      for (const node of cluster.nodes)
        node.config = node.config.replace('prefix: prod', '$&, key: first');
      await cluster.begin();
      await cluster.createFilled();
      await reloadAll(cluster, 'key: first', 'key: second, old_keys: [first]');
      await cluster.fill(100, 51);
      await cluster.untilOffloaded();
      await reloadAll(
        cluster,
        'key: second, old_keys: [first]',
        'key: third, old_keys: [first, second]',
      );
      await cluster.fill(150, 101);
      await cluster.untilOffloaded();
      await cluster.sleep(10_000);
      assert.equal(await found(cluster, 'offload_missing'), undefined);
      for (const node of cluster.nodes) {
        node.config = node.config.replace('[first, second]', '[first]');
        await (how === 'a reload' ? node.reload() : node.stop().then(() => node.start()));
      }
      const { cause } = await cluster.until(
        'the finding',
        () => found(cluster, 'offload_missing'),
        20_000,
        2000,
      );
      assert.match(cause, /needs a key that is neither in "key" nor in "old_keys"/);
      await reloadAll(cluster, '[first]', '[first, second]');
      await cluster.until(
        'its end',
        async () => !(await found(cluster, 'offload_missing')),
        20_000,
        2000,
      );
      await cluster.assertMessages(150);
    }));

const handicaps: Record<string, (cluster: OffloadCluster, node: SimJsNode) => void> = {
  'wrong credentials': (_cluster, node) =>
    (node.config = node.config.replace('TestSecret', 'Wrong')),
  'no offload block': (_cluster, node) => (node.config = withoutBlock(node.config)),
  'a bucket that does not respond': (cluster, node) =>
    cluster.bucket.services.set(node, () => new Promise(() => {})),
};

for (const [what, spoil] of Object.entries(handicaps))
  test(`a replica with ${what} leaves reads to the others, also as the leader`, () =>
    play(
      async (cluster) => {
        const [odd, other] = await cluster.followers();
        await odd!.stop();
        spoil(cluster, odd!);
        await odd!.start();
        await cluster.makeLeader(odd!);
        await other!.stop();
        const client = cluster.client(odd);
        for (const seq of [1, 25, 40]) {
          const { message } = await client.api('STREAM.MSG.GET.S', { seq });
          assert.equal(Buffer.from(message.data, 'base64').toString(), payloadOf(seq));
        }
        const held = await cluster.time.drive(messagesOf(streamOf(odd!, 'S')!));
        assert.deepEqual(
          held.map(({ id }) => id),
          upTo(50).map(payloadOf),
        );
        assert.equal((await found(cluster, 'offload_failing'))?.server, odd!.name);
      },
      {},
      { allow_direct: true },
    ));

test('if no replica can read the bucket, a get still fails within four seconds', () =>
  play(async (cluster) => {
    for (const service of [down, () => new Promise<never>(() => {})]) {
      cluster.bucket.service = service;
      const beganMs = cluster.platform.clock.monotonicMs();
      const response = await cluster
        .client()
        .ask('$JS.API.STREAM.MSG.GET.S', '{"seq":1}', { timeoutMs: 5000 });
      assert.equal(response?.error?.err_code, 10008);
      assert.ok(cluster.platform.clock.monotonicMs() - beganMs < 4000);
      await cluster.sleep(20_000);
    }
  }));

test('the way back ends on a replica whose last block has stubs', () =>
  play(
    async (cluster) => {
      for (const seq of upTo(50, 36))
        await cluster.api('STREAM.MSG.DELETE.S', { seq, no_erase: true });
      assert.equal(await cluster.configure('UPDATE', offloaded), undefined);
      await cluster.until('three replicas', () => cluster.holders.length === 3);
      for (const node of cluster.nodes) await cluster.untilFilled(node, 35 * 433);
      await cluster.configure('UPDATE', { 'tnatsd.offload': 'none' });
      await cluster.until('the way back', async () => !(await cluster.configure('UPDATE', {})));
      for (const node of cluster.nodes) await node.stop().then(() => node.start());
      await cluster.assertMessages(35);
    },
    {},
    { num_replicas: 1 },
  ));

for (const request of ['STREAM.PURGE.S', 'STREAM.DELETE.S'])
  test(`after ${request}, an object that the bucket protects does not keep the others`, () =>
    OffloadWorld.play(async (world) => {
      await world.prepare(90);
      const [first = ''] = world.keys;
      assert.ok(world.keys.length > 2);
      world.service = ({ method, url }, pass) =>
        method === 'DELETE' && url.endsWith(first) ? s3Error(403, 'AccessDenied') : pass();
      await world.ask(request);
      await world.until('the deletion', () => world.keys.length === 1);
      await world.sleep(1000);
      assert.deepEqual(world.keys, [first]);
      assert.match(world.warnings.join('\n'), /fails: status 403 AccessDenied/);
    }));

test('messages that another replica can read are not given up', () =>
  play(async (cluster) => {
    const [odd] = await cluster.followers();
    await odd!.stop();
    odd!.config = odd!.config.replace('prod', 'other');
    await odd!.start();
    await cluster.makeLeader(odd!);
    const request = { tnatsd_give_up: [1, 20] };
    const { error } = await cluster.client().ask('$JS.API.STREAM.MSG.DELETE.S', request);
    assert.match(
      error?.description,
      new RegExp(`another replica can read message 1.*${odd!.name}$`),
    );
    assert.equal((await cluster.api('STREAM.INFO.S')).state.messages, 50);
  }));
