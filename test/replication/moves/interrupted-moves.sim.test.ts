/** A server fails after each step of a change of peers. The change can be finished or undone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import type { JsClient, Json } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import {
  addConsumer,
  assertWhole,
  filled,
  monitor,
  settled,
  tagged,
} from '../steps/peers-world.ts';

interface Scene {
  readonly cluster: SimJsCluster;
  readonly client: JsClient;
  readonly system: JsClient;
}

const on = (tag: string, num_replicas = 1): Json => ({ num_replicas, placement: { tags: [tag] } });
/** Without `WHOLE=1`, every third step is played. */
const stride = 4 - sampleCount(1, 3);

/** Changes with each step: an assignment, a member, a leader, or a fetch. */
function stateOf({ jetstream }: SimJsNode): string {
  const { assets } = clusterOf(jetstream)!;
  return JSON.stringify(
    [...assets.all()].map(({ assignment, replica, leads, stream }) => [
      assignment.group.desired?.id,
      replica?.group.core.members.size,
      leads,
      !stream.replica?.lag,
    ]),
  );
}

/** S has 12 messages. The clients use n5, which leads the meta group. */
async function begin(from: Json, to: Json): Promise<Scene> {
  const cluster = await SimJsCluster.start({
    seed,
    servers: 5,
    cluster: 'pool_size: 1',
    ...tagged,
  });
  const [client, system] = [
    cluster.client(cluster.node('n5')),
    cluster.client(cluster.node('n5'), 'SYS'),
  ];
  await system.tryApi('META.LEADER.STEPDOWN', { placement: { preferred: 'n5' } });
  await cluster.sleep(1500);
  await filled(client, { name: 'S', ...from });
  await addConsumer(client, 'S', { durable_name: 'M', mem_storage: true });
  for (let i = 0; i < 2; i++) await client.store('S', Buffer.alloc(300_000));
  await client.api('STREAM.UPDATE.S', { name: 'S', ...from, ...to });
  return { cluster, client, system };
}

const groupOf = (cluster: SimJsCluster) =>
  clusterOf(cluster.node('n5').jetstream)!.meta.proposed.stream('A', 'S')!.group;

/** Plays `fault` after each step of the change, for as long as `lasts` holds. */
async function atEachStep(
  [from, to]: Json[],
  lasts: (cluster: SimJsCluster) => boolean,
  fault: (scene: Scene) => Promise<void>,
): Promise<void> {
  for (let steps = 0; ; steps += stride) {
    const scene = await begin(from, to);
    const { cluster } = scene;
    const state = (): string => cluster.nodes.map(stateOf).join();
    for (let step = 0; step < steps && lasts(cluster); step++) {
      const before = state();
      await cluster.until('a step', () => state() !== before || !lasts(cluster), 10_000, 1);
    }
    if (!lasts(cluster)) return assert.ok(steps > 5, `only ${steps} steps`);
    await fault(scene).catch((error: Error) => {
      throw new Error(
        `after ${steps} steps, ${JSON.stringify(groupOf(cluster))}: ${error.message}`,
      );
    });
  }
}

async function assertHealthy(cluster: SimJsCluster): Promise<void> {
  for (const node of cluster.running)
    await cluster.until(
      `a healthy ${node.name}`,
      async () => (await monitor(cluster, node, 'HEALTHZ'))?.status === 'ok',
    );
}

const move = [on('n1'), on('n2')];
const isCopying = (cluster: SimJsCluster): boolean =>
  groupOf(cluster).desired?.tnatsd_from !== undefined;
const isChanging = (cluster: SimJsCluster): boolean => groupOf(cluster).desired !== undefined;
const isOnOld = (cluster: SimJsCluster): boolean =>
  groupOf(cluster).peers.includes(clusterOf(cluster.node('n1').jetstream)!.self);

test('the old server goes on if the new one dies before all has arrived, and the move ends when it returns', () =>
  atEachStep(move, isCopying, async ({ cluster, client }) => {
    await cluster.node('n2').kill();
    await cluster.sleep(10);
    // Its report that all has arrived may have been on its way.
    if (!isCopying(cluster)) return;
    await cluster.sleep(5000);
    assert.equal(await client.store('S'), 13);
    assert.equal((await client.fetch('S', 'C'))[0]?.payload.toString(), 'm4');
    await cluster.startAll();
    assert.equal((await assertWhole(cluster, 'S', ['n2'])).state.messages, 13);
    await assertHealthy(cluster);
  }));

test('such a move can be cancelled without the new server, also if the old one restarts', () =>
  atEachStep(move, isCopying, async ({ cluster, system }) => {
    await Promise.all(['n1', 'n2'].map((name) => cluster.node(name).kill()));
    await cluster.node('n1').start();
    if (!isCopying(cluster)) return;
    await system.tryApi('ACCOUNT.STREAM.CANCEL_MOVE.A.S');
    assert.equal((await assertWhole(cluster, 'S', ['n1'])).state.messages, 12);
    await assertHealthy(cluster);
  }));

test('until the stream has left its old server, removing the new one loses no consumer', () =>
  atEachStep(move, isOnOld, async ({ cluster, system }) => {
    await cluster.node('n2').kill();
    await cluster.sleep(5000);
    // Its last report may have been on its way.
    if (!isOnOld(cluster)) return;
    await system.api('SERVER.REMOVE', { peer: 'n2' });
    await system.tryApi('ACCOUNT.STREAM.CANCEL_MOVE.A.S');
    assert.equal((await assertWhole(cluster, 'S', ['n1'])).state.messages, 12);
  }));

test('a move can be cancelled at each step', () =>
  atEachStep(move, isOnOld, async ({ cluster, system }) => {
    await system.tryApi('ACCOUNT.STREAM.CANCEL_MOVE.A.S');
    assert.equal((await assertWhole(cluster, 'S', ['n1'])).state.messages, 12);
  }));

const inMemory = (config: Json): Json => ({ ...config, storage: 'memory' });
const restarts: [what: string, from: Json, to: Json, restarted: string[]][] = [
  ['a memory stream moves', inMemory(on('n1')), on('n2'), ['n1']],
  ['a memory stream moves', inMemory(on('n1')), on('n2'), ['n2']],
  ['a memory stream moves', inMemory(on('n1')), on('n2'), ['n1', 'n2']],
  ['a memory consumer moves', on('n1'), on('n2'), ['n1']],
  ['a memory stream grows', inMemory(on('even')), on('even', 2), ['n2']],
  ['a memory stream grows', inMemory(on('even')), on('even', 2), ['n4']],
  ['two replicas in memory move', inMemory(on('even', 2)), on('odd', 2), ['n2', 'n4']],
];

for (const [what, from, to, restarted] of restarts) {
  test(`${what} in spite of a restart of ${restarted.join(' and ')}`, () =>
    atEachStep([from, to], isChanging, async ({ cluster, client }) => {
      await Promise.all(restarted.map((name) => cluster.node(name).kill()));
      await cluster.startAll();
      for (const asset of ['S', 'S.C', 'S.M']) await settled(cluster, asset, to.num_replicas);
      await assertHealthy(cluster);
      await client.store('S', 'new');
      for (const name of ['C', 'M'])
        assert.equal((await client.fetch('S', name, 20)).at(-1)?.payload.toString(), 'new', name);
    }));
}

test('a memory stream is not lost if its new server restarts right after it has removed the old one', async () => {
  const { cluster, client } = await begin(inMemory(on('n1')), on('n2'));
  const [old, next] = [cluster.node('n1'), cluster.node('n2')];
  const isRemoved = (): boolean =>
    [...clusterOf(old.jetstream)!.assets.all()].some(
      ({ consumer, replica }) =>
        consumer === undefined &&
        replica?.group.core.members.peers.includes(clusterOf(old.jetstream)!.self) === false,
    );
  await cluster.until('the removal', isRemoved, 10_000, 0.05);
  await next.kill();
  assert.ok(isOnOld(cluster));
  await cluster.startAll();
  await settled(cluster, 'S', ['n2']);
  assert.equal((await client.api('STREAM.INFO.S')).state.messages, 12);
});
