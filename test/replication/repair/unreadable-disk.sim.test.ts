/** A replica whose disk refuses an operation for a while makes the same changes as the others, only later. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCombinations } from '../../../src/base/test-support/sample.ts';
import { withSizes } from '../../../src/store/test-support/shrink-sizes.ts';
import { copiesOf, differenceOf } from '../../sim/replication/replicas.ts';
import type { JsClient } from '../harness/js-client.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { healthOf } from '../meta/reconcile-world.ts';
import { logged, streamOn, untilHealthy, withStream } from './healing-steps.ts';

const sizes = {
  cacheBytes: 1,
  blockBytes: 2500,
  segmentBytes: 500,
  listedPerSubject: 1,
  listedPerKey: 1,
};
const messages = 90;

interface Change {
  readonly config?: object;
  readonly make: (client: JsClient, cluster: SimJsCluster) => Promise<unknown>;
  /** The number of messages after the change. */
  readonly left: number;
}

const changes = {
  max_msgs: { config: { max_msgs: messages }, make: (c) => c.store('S.0', 'x'), left: 90 },
  max_msgs_per_subject: {
    config: { max_msgs_per_subject: 30 },
    make: async (c) => [await c.store('S.0', 'x'), await c.store('S.0', 'x')],
    left: 90,
  },
  max_age: { config: { max_age: 20e9 }, make: (_, cluster) => cluster.sleep(21_000), left: 0 },
  delete: { make: (c) => c.api('STREAM.MSG.DELETE.S', { seq: 5 }), left: 89 },
  purge: { make: (c) => c.api('STREAM.PURGE.S', { filter: 'S.1' }), left: 60 },
  'purge with keep': { make: (c) => c.api('STREAM.PURGE.S', { filter: 'S.*', keep: 7 }), left: 7 },
} satisfies Record<string, Change>;

async function withFailingReads({ config, make }: Change) {
  const { cluster, client, n2: node } = await withStream(config);
  for (let i = 0; i < messages; i++) await client.store(`S.${i % 3}`, 'x'.repeat(100));
  await node.stop();
  await node.start();
  await untilHealthy(cluster, node);
  node.disk.fail('read', 'EIO', { path: '.blk', times: Number.POSITIVE_INFINITY });
  await make(client, cluster);
  await cluster.sleep(8000);
  assert.match(await healthOf(cluster, node), /stream disk error: EIO.*msgs\/\d+\.blk/);
  return { cluster, client, node };
}

async function assertCaughtUp(cluster: SimJsCluster, node: SimJsNode, left: number): Promise<void> {
  await untilHealthy(cluster, node);
  await cluster.sleep(1500);
  assert.equal(streamOn(node).store.state().msgs, left);
  assert.equal(await cluster.time.drive(differenceOf(copiesOf(cluster, 'S'))), undefined);
  assert.deepEqual(logged(node, /differs|stopped applying/), []);
}

const ends = {
  'the disk recovers': async (node: SimJsNode) => node.disk.clearFaults(),
  'a clean shutdown': async (node: SimJsNode) => {
    await node.stop();
    node.disk.clearFaults();
    await node.start();
  },
  'a kill': async (node: SimJsNode) => {
    await node.kill();
    node.disk.clearFaults();
    await node.start();
  },
};

const keysOf = <T extends object>(table: T) => Object.keys(table) as (keyof T & string)[];

for (const { kind, end } of sampleCombinations({ kind: keysOf(changes), end: keysOf(ends) }, 4)) {
  test(`${kind} on a replica that cannot read is completed after ${end}`, () =>
    withSizes(sizes, async () => {
      const { cluster, node } = await withFailingReads(changes[kind]);
      await ends[end](node);
      await assertCaughtUp(cluster, node, changes[kind].left);
    }));
}

for (const { kind, end } of sampleCombinations(
  { kind: ['max_msgs', 'delete', 'purge with keep'], end: ['stop', 'kill'] },
  1,
)) {
  test(`a block that ${kind} cannot read is moved away after a ${end}, and its messages are fetched`, () =>
    withSizes(sizes, async () => {
      const { cluster, node } = await withFailingReads(changes[kind]);
      const [block] = /\/data\S+\.blk/.exec(await healthOf(cluster, node))!;
      await node[end]();
      node.disk.clearFaults();
      await cluster.time.drive(node.disk.rename(block, '/data/moved.blk'));
      await node.start();
      // Before a comparison could find a difference.
      await untilHealthy(cluster, node);
      assert.equal(streamOn(node).store.state().msgs, changes[kind].left);
      await assertCaughtUp(cluster, node, changes[kind].left);
    }));
}

test('a block that could be read again, and that limits have removed since, is not missed', () =>
  withSizes(sizes, async () => {
    const { cluster, client, node } = await withFailingReads(changes.max_msgs);
    node.disk.clearFaults();
    for (let i = 0; i < messages; i++) await client.store('S.0', 'x');
    await node.stop();
    await node.start();
    await assertCaughtUp(cluster, node, messages);
    assert.deepEqual(logged(node, /damaged|missing/), []);
  }));

test('an erasure whose index cannot be removed is completed when the disk recovers', () =>
  withSizes({ ...sizes, indexedBytesMin: 1, indexDelayMs: 20 }, async () => {
    const { cluster, client, n2 } = await withStream();
    for (let i = 0; i < messages; i++) await client.store('S.0', 'x'.repeat(100));
    await cluster.sleep(5000);
    n2.disk.fail('syncDirectory', 'EIO', { path: '/S/msgs', times: Number.POSITIVE_INFINITY });
    await client.api('STREAM.MSG.DELETE.S', { seq: 5 });
    await cluster.sleep(3000);
    assert.match(await healthOf(cluster, n2), /stream disk error: EIO: syncDirectory/);
    n2.disk.clearFaults();
    await assertCaughtUp(cluster, n2, messages - 1);
  }));

test('purges that need only the index of an unreadable block are applied', () =>
  withSizes({ ...sizes, indexedBytesMin: 1, indexDelayMs: 20 }, async () => {
    const { cluster, client, n2 } = await withStream();
    for (let i = 0; i < messages; i++) await client.store('S.0', 'x'.repeat(100));
    await cluster.sleep(5000);
    n2.disk.costMs = { read: 5, sync: 0 };
    n2.disk.fail('read', 'EIO', { path: '/2.blk', times: Number.POSITIVE_INFINITY });
    for (let seq = 20; seq <= 24; seq++) await client.api('STREAM.PURGE.S', { seq });
    await cluster.sleep(3000);
    n2.disk.clearFaults();
    await assertCaughtUp(cluster, n2, messages - 23);
  }));

test('a stream is deleted while a replica waits for its disk', () =>
  withSizes(sizes, async () => {
    const { cluster, client, node } = await withFailingReads(changes.purge);
    await client.api('STREAM.DELETE.S');
    await cluster.until('the replica is gone', () => streamOn(node) === undefined);
    assert.equal(await healthOf(cluster, node), 'ok');
  }));

test('a leader that cannot read hands the stream to another replica', () =>
  withSizes(sizes, async () => {
    const { cluster, client, n1 } = await withStream({ max_msgs: messages });
    for (let i = 0; i < messages; i++) await client.store('S.0', 'x'.repeat(100));
    await cluster.sleep(5000);
    n1.disk.fail('read', 'EIO', { path: '.blk', times: Number.POSITIVE_INFINITY });
    client.store('S.0', 'x').catch(() => {});
    await cluster.sleep(8000);
    const leader = await cluster.leaderOf('S');
    assert.notEqual(leader.name, n1.name);
    assert.equal(await cluster.client(leader).store('S.0', 'x'), messages + 2);
    n1.disk.clearFaults();
    await assertCaughtUp(cluster, n1, messages);
  }));

for (const code of ['EIO', 'EROFS', 'ENOSPC']) {
  test(`a leader that cannot write its blocks (${code}) lets another member lead`, async () => {
    const { cluster, client, n1 } = await withStream();
    const fault = { path: '/streams/S/msgs/', times: Number.POSITIVE_INFINITY };
    n1.disk.fail('write', code, fault);
    const payload = 'x'.repeat(20_000);
    let stored = 0;
    for (let i = 0; i < 300; i++) {
      if (await client.store('S.0', payload).catch(() => 0)) stored++;
      else await cluster.sleep(500);
    }
    assert.equal(stored, 299, 'only one message is refused');
    assert.notEqual(await cluster.leaderOf('S'), n1);
    assert.equal(logged(n1, /a file cannot be written: .*\d\.blk/).length, 1);
    n1.disk.clearFaults();
    await assertCaughtUp(cluster, n1, stored);
  });
}

test('a consumer repeats a failed read four times a second, and delivers when it succeeds', async (t) => {
  const { cluster, client } = await withStream();
  await client.store('S.0', 'x');
  const config = { durable_name: 'C', ack_policy: 'explicit' };
  const made = await client.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
  const { store } = streamOn(cluster.node(made.cluster.leader));
  const reads = t.mock.method(store, 'readNext', () => 'cold');
  const loads = t.mock.method(store, 'warmNext', () => Promise.reject(new Error('EIO')));
  const fetched = client.fetch('S', 'C', 1, 4000);
  await cluster.sleep(2000);
  assert.ok(
    loads.mock.callCount() >= 7 && loads.mock.callCount() <= 10,
    `${loads.mock.callCount()} reads`,
  );
  reads.mock.restore();
  loads.mock.restore();
  assert.equal((await fetched).length, 1);
});
