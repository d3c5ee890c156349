/** Leaf nodes that are a part of their hub's JetStream, on simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sample } from '../../../src/base/test-support/sample.ts';
import { damageFile, damages, filesOfKind, withoutChecksum } from '../../sim/replication/damage.ts';
import { SimJsCluster, type SimJsClusterOptions } from '../harness/sim-js-cluster.ts';
import { addressOf, type SimJsNode } from '../harness/sim-js-node.ts';
import { folderOf } from '../meta/reconcile-world.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';
import {
  asHub,
  asLeaf,
  type LeafPlace,
  metaOf,
  placeStream,
  playExtension,
  untilJoined,
  untilStored,
} from './hub-stories.ts';

const hubs = [0, 1, 2].map((index) => `${addressOf(index)}:7422`);

/** The hub runs; the leaf nodes do not. */
async function hubWith(
  count: number,
  place: Partial<LeafPlace> = {},
  options: SimJsClusterOptions = {},
) {
  const cluster = new SimJsCluster(options);
  const hub = [...cluster.nodes];
  for (const [index, node] of hub.entries()) asHub(node, hubs[index]!);
  await cluster.form();
  const leafs = Array.from({ length: count }, () => cluster.add()) as [SimJsNode, ...SimJsNode[]];
  const routes = leafs.map(({ address }) => `${address}:6222`);
  for (const node of leafs)
    asLeaf(node, { hubs, ...(count > 1 ? { routes } : { hint: 'will_extend' }), ...place });
  return { cluster, hub, leafs };
}

const logged = (node: SimJsNode, text: RegExp): number =>
  node.log.filter((line) => text.test(line)).length;
const namesAt = async (cluster: SimJsCluster, node: SimJsNode): Promise<string[] | undefined> =>
  (await cluster.client(node).tryApi('STREAM.NAMES'))?.streams;
const edit = (nodes: readonly SimJsNode[], from: string | RegExp, to: string): void => {
  for (const node of nodes) node.config = node.config.replace(from, to);
};
async function stopAll(nodes: readonly SimJsNode[]): Promise<void> {
  for (const node of nodes) await node.stop();
}

for (const [shape, count, place] of [
  ['alone', 1, 'n4'],
  ['in a cluster', 3, 'EDGE'],
] as const) {
  test(`a leaf node joins the meta group of its hub: ${shape}`, async () => {
    const { cluster, leafs } = await hubWith(
      count,
      {},
      { jetstream: count === 1 ? '' : 'domain: ALL' },
    );
    await playExtension(cluster, leafs, place);
  });
}

// The older copy of this file is no file, which is the same as a missing one.
const extensionRows = damages.filter((damage) => damage !== 'older copy');

for (const damage of sample(extensionRows, { oneIn: 4, nameOf: (row) => `extension, ${row}` })) {
  test(`a leaf node extends its hub again after damage to extension.tnatsd: ${damage}`, async () => {
    const { cluster, leafs } = await hubWith(3);
    const [leaf] = leafs;
    await cluster.startAll();
    await untilJoined(cluster, leafs, 6);
    await leaf.stop();
    damageFile(leaf, filesOfKind(leaf, 'extension')[0]!, damage, new Map());
    await leaf.start();
    await untilJoined(cluster, leafs, 6);
    await placeStream(cluster, cluster.client(leaf), 'S', {});
    await leaf.stop();
    const file = leaf.disk.readFileSync(filesOfKind(leaf, 'extension')[0]!);
    assert.deepEqual(JSON.parse(withoutChecksum(file)), { extended: true, own: [] });
  });
}

test('the meta leader hands over within the hub', async () => {
  const { cluster, hub, leafs } = await hubWith(3);
  await cluster.startAll();
  await untilJoined(cluster, leafs, 6);
  for (let round = 0; round < 8; round++) {
    const before = await cluster.metaLeader();
    await cluster.client(hub[0], 'SYS').api('META.LEADER.STEPDOWN');
    await cluster.sleep(500);
    const { leader } = await metaOf(cluster, leafs[0]);
    assert.ok(
      hub.some((node) => node.name === leader && node !== before),
      `round ${round}: ${leader}`,
    );
  }
});

test('a leaf node that starts without its hub serves its streams, and says what it waits for', async () => {
  const {
    cluster,
    hub,
    leafs: [leaf],
  } = await hubWith(1);
  await leaf.start();
  await placeStream(cluster, cluster.client(leaf), 'S', {});
  await stopAll([leaf, ...hub]);
  await leaf.start();
  assert.equal(await untilStored(cluster, cluster.client(leaf), 'S', 'one'), 1);
  await cluster.sleep(15_000);
  assert.equal(logged(leaf, /waiting for a meta leader: no hub is connected.*no_extend/), 1);
});

test('a leaf cluster with another domain elects its own leader, and needs no hub for that again', async () => {
  const { cluster, hub, leafs } = await hubWith(3);
  edit(leafs, /^jetstream \{/m, '$&\ndomain: OWN');
  await cluster.startAll();
  await placeStream(cluster, cluster.client(leafs[0]), 'S', { num_replicas: 3 });
  assert.deepEqual((await namesAt(cluster, hub[0]!)) ?? [], []);
  await stopAll(cluster.nodes);
  for (const node of leafs.slice(0, 2)) await node.start();
  await placeStream(cluster, cluster.client(leafs[0]), 'T', {});
});

test('a leaf cluster that has its own meta group keeps it, and joins the hub with its streams when told to', async () => {
  const { cluster, hub, leafs } = await hubWith(3, { hint: 'no_extend' });
  const [first, second] = leafs as [SimJsNode, SimJsNode];
  await addStream(cluster.client(hub[0]), 'HUB');
  await cluster.startAll();
  await placeStream(cluster, cluster.client(first), 'OWN', { num_replicas: 3 });
  await cluster.client(first).store('OWN', 'kept');
  const count = (nodes: readonly SimJsNode[], pattern: RegExp): number =>
    nodes.reduce((sum, node) => sum + logged(node, pattern), 0);
  assert.equal(count(cluster.nodes, /Extending JetStream|domains differ/), 0);
  assert.ok(count(hub, /not extended, the leaf node runs its own/) >= 3);
  assert.ok(count(leafs, /not extended, extension_hint is no_extend/) >= 3);
  await stopAll(leafs);
  edit(leafs, 'extension_hint: no_extend', '');
  await cluster.startAll();
  assert.equal(await untilStored(cluster, cluster.client(first), 'OWN', 'more'), 2);
  // One that has lost its disk finds its own cluster, though it could reach the hub as well.
  await second.wipe();
  await second.start();
  await cluster.until(
    'its streams',
    async () => (await namesAt(cluster, second))?.join() === 'OWN',
  );
  await cluster.sleep(10_000);
  assert.deepEqual(
    leafs.map((node) => logged(node, /its own meta group.*store adopt --leave-cluster/)),
    [1, 2, 1],
  );
  assert.equal((await metaOf(cluster, hub[0]!)).cluster_size, 3);

  const adopt = (node: SimJsNode, leaves: boolean) =>
    cluster.time.drive(folderOf(cluster, node).adopt(leaves));
  await first.stop();
  await assert.rejects(adopt(first, false), /member of a cluster: use --leave-cluster/);
  await assert.rejects(adopt(first, true), /scale its streams to one replica first/);
  await first.start();
  await cluster.sleep(5000);
  await cluster.client(first).api('STREAM.UPDATE.OWN', { name: 'OWN', num_replicas: 1 });
  await cluster.sleep(10_000);
  await stopAll(leafs);
  const offered: string[] = [];
  for (const node of leafs) offered.push(...(await adopt(node, true)));
  assert.deepEqual(offered, ['A > OWN']);
  await cluster.startAll();
  assert.equal(await untilStored(cluster, cluster.client(hub[0]), 'OWN', 'joined'), 3);
  assert.deepEqual(await namesAt(cluster, first), ['HUB', 'OWN']);
});

test('a leaf node with streams of its own runs alone, and joins the hub with them when told to', async () => {
  const {
    cluster,
    hub,
    leafs: [leaf],
  } = await hubWith(1, { hint: '' });
  await leaf.start();
  await addStream(cluster.client(leaf), 'OWN', { num_replicas: 1 });
  await addConsumer(cluster.client(leaf), 'OWN', 'C');
  await leaf.stop();
  edit([leaf], /^jetstream \{/m, '$&\nextension_hint: will_extend');
  await leaf.start();
  await cluster.sleep(5000);
  assert.equal(logged(leaf, /does not extend.*'A > OWN'.*"tnatsd store adopt"/), 1);
  assert.equal(await cluster.client(leaf).store('OWN', 'kept'), 1);
  assert.deepEqual(await namesAt(cluster, leaf), ['OWN']);
  assert.deepEqual((await namesAt(cluster, hub[0]!)) ?? [], []);

  await leaf.stop();
  await cluster.time.drive(folderOf(cluster, leaf).adopt(false));
  await leaf.start();
  await cluster.until(
    'its stream',
    async () => (await namesAt(cluster, hub[0]!))?.join() === 'OWN',
  );
  await cluster.leaderOf('OWN', 'C');
  assert.equal((await cluster.client(leaf).fetch('OWN', 'C'))[0]?.payload.toString(), 'kept');
});

test('a leaf node without JetStream uses that of its hub', async () => {
  const {
    cluster,
    hub,
    leafs: [leaf],
  } = await hubWith(1);
  edit([leaf], /^jetstream \{/m, '$&\nenabled: false');
  await leaf.start();
  await placeStream(cluster, cluster.client(leaf), 'S', { placement: { cluster: 'C' } });
  assert.deepEqual(await namesAt(cluster, hub[0]!), ['S']);
});

test('jetstream_cluster_migrate moves leaders off a server that cannot reach its hub, after the delay', async () => {
  const remote = 'jetstream_cluster_migrate { leader_migrate_delay: "20s" }';
  const { cluster, hub, leafs } = await hubWith(3, { hubs: hubs.slice(1), remote });
  const [cutOff] = leafs;
  edit(
    [cutOff],
    /urls: \["nats:..a:a@[^\]]*\]/,
    `urls: ["nats://a:a@${hubs[0]}"], ignore_discovered_servers: true`,
  );
  await cluster.startAll();
  const client = cluster.client(leafs[1]);
  await placeStream(cluster, client, 'S', { num_replicas: 3 });
  const leader = async () => (await client.tryApi('STREAM.INFO.S'))?.cluster?.leader;
  const handToIt = async () => {
    await client.tryApi('STREAM.LEADER.STEPDOWN.S', { placement: { preferred: cutOff.name } });
    await cluster.sleep(12_000);
    return (await leader()) === cutOff.name;
  };
  await cluster.sleep(3000);
  assert.ok(await handToIt());
  await hub[0]!.kill();
  await cluster.sleep(15_000);
  assert.equal(await leader(), cutOff.name);
  await cluster.sleep(10_000);
  assert.match(await leader(), /^n[56]$/);
  assert.ok(!(await handToIt()));
  await hub[0]!.start();
  await cluster.sleep(3000);
  assert.ok(await handToIt());
});
