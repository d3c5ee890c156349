/** Servers that stop, miss changes and come back: what they have follows the assignments, and nothing is deleted on doubt. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { decodeMetaOp, encodeMetaOp } from '../../../src/jetstream/meta/group/meta-codec.ts';
import { GroupSnapshots } from '../../../src/jetstream/replication/driver/group-snapshots.ts';
import { namesIn, removeTree } from '../../../src/platform/files/read-if-there.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { patchesOf } from '../repair/healing-steps.ts';
import { addConsumer, addStream, backUp, codeOf, restore } from '../steps/meta-steps.ts';

const store = '/data/jetstream';
const metaOf = (node: SimJsNode) => clusterOf(node.jetstream)!.meta;
const streamOf = (node: SimJsNode, name: string) => node.jetstream!.account('A')?.streams.get(name);
const messagesOf = (node: SimJsNode, name: string) => streamOf(node, name)?.store.state().msgs;
const keptIn = ({ log }: SimJsNode): string[] =>
  log.flatMap((line) => /are kept in (.*)/.exec(line)?.[1] ?? []);

async function filled(cluster: SimJsCluster, ...names: string[]) {
  const leader = await cluster.metaLeader();
  const client = cluster.client(leader);
  for (const name of names) {
    await addStream(client, name);
    await addConsumer(client, name, 'C');
    await client.store(name, 'old');
  }
  await cluster.sleep(100);
  return { client, leader, follower: cluster.others(leader)[0]! };
}

for (const end of ['stop', 'powerCut'] as const) {
  test(`after a ${end} of all servers everything is there, and no deleted stream`, async () => {
    const cluster = await SimJsCluster.start();
    const { client } = await filled(cluster, 'S', 'T', 'GONE');
    await client.api('STREAM.DELETE.GONE');
    await client.api('STREAM.DELETE.T');
    await addStream(client, 'T', { num_replicas: 1 });
    await client.store('T', 'new');
    for (const node of cluster.nodes) await node[end]();
    await cluster.startAll();
    await cluster.metaLeader();
    await cluster.leaderOf('S', 'C');
    await cluster.leaderOf('S');
    const again = cluster.client();
    assert.deepEqual((await again.api('STREAM.NAMES')).streams, ['S', 'T']);
    assert.equal((await again.fetch('S', 'C'))[0]?.payload.toString(), 'old');
    assert.equal(await again.store('T'), 2);
    assert.deepEqual(cluster.nodes.flatMap(keptIn), []);
  });
}

test('a meta leader that stops has a successor at once', async () => {
  const cluster = await SimJsCluster.start();
  const { leader, follower } = await filled(cluster, 'S');
  await leader.stop();
  await cluster.sleep(500);
  await addConsumer(cluster.client(follower), 'S', 'D');
});

for (const by of ['log', 'snapshot']) {
  test(`a server follows what it has missed, by the ${by}`, async () => {
    const cluster = await SimJsCluster.start();
    const { client, leader, follower } = await filled(cluster, 'GONE', 'AGAIN', 'CHANGED');
    await follower.stop();
    await cluster.sleep(500);
    for (const name of ['GONE', 'AGAIN']) await client.api(`STREAM.DELETE.${name}`);
    await addStream(client, 'AGAIN');
    await client.api('STREAM.UPDATE.CHANGED', { name: 'CHANGED', num_replicas: 3, max_msgs: 7 });
    await client.api('CONSUMER.DELETE.CHANGED.C');
    if (by === 'snapshot') await cluster.time.drive(metaOf(leader).group.snapshots.take());
    await follower.start();
    await cluster.sleep(5000);
    assert.deepEqual(
      ['GONE', 'AGAIN', 'CHANGED'].map((name) => messagesOf(follower, name)),
      [undefined, 0, 1],
    );
    const { config, consumers } = streamOf(follower, 'CHANGED')!;
    assert.deepEqual([config.max_msgs, consumers.size], [7n, 0]);
    // It cannot tell them from copies that were put back.
    const kept = keptIn(follower).map(
      (text) => /strays\/deleted-[^/]+\/A\/streams\/(\w+)/.exec(text)?.[1],
    );
    assert.deepEqual(kept.sort(), ['AGAIN', 'GONE']);
    assert.equal((await cluster.time.drive(namesIn(follower.disk, `${store}/SYS/_js_`))).length, 3);
  });
}

test('a server that has lost its meta group keeps its streams, and one without a disk gets them back', async () => {
  const cluster = await SimJsCluster.start();
  const { follower } = await filled(cluster, 'S');
  const client = cluster.client(cluster.others(follower)[0]);
  const single = ['T', 'U', 'V'];
  for (const name of [...single, ...single]) {
    await client.tryApi(`STREAM.DELETE.${name}`);
    await addStream(client, name, { num_replicas: 1 });
    await client.store(name);
  }
  await follower.stop();
  await cluster.time.drive(removeTree(follower.disk, `${store}/SYS/_js_/_meta_`));
  await follower.start();
  await cluster.sleep(5000);
  for (const name of single) assert.equal(await client.store(name), 2);
  await follower.wipe();
  await follower.start();
  await cluster.until('the copy', () => messagesOf(follower, 'S') === 1);
});

test('streams without an assignment are put aside, and can be brought back', async () => {
  const cluster = await SimJsCluster.start();
  const { leader: node } = await filled(cluster, 'S');
  for (const one of cluster.nodes) {
    await one.stop();
    await cluster.time.drive(removeTree(one.disk, `${store}/SYS/_js_/_meta_`));
  }
  await cluster.startAll();
  const kept = await cluster.until('the stray', () => keptIn(node)[0]);
  assert.equal(await codeOf(cluster.client(), 'STREAM.INFO.S'), 10059);
  await node.stop();
  await cluster.time.drive(node.disk.rename(kept, `${store}/A/streams/S`));
  node.config = node.config.replace(/^cluster \{[^}]*\}/m, '');
  await node.start();
  assert.equal((await cluster.client(node).fetch('S', 'C'))[0]?.payload.toString(), 'old');
});

test('a new stream is refused only when no quorum can make it, and an account that comes back gets its streams', async () => {
  const cluster = await SimJsCluster.start();
  const { client, leader, follower } = await filled(cluster, 'S');
  const useJetStream = (node: SimJsNode, state: string): Promise<void> => {
    node.config = node.config.replace(/A \{ jetstream: \w+/, `A { jetstream: ${state}`);
    return node.reload();
  };
  const [third] = cluster.others(leader, follower);
  for (const node of [follower, third!]) await useJetStream(node, 'disabled');
  assert.equal(await codeOf(client, 'STREAM.CREATE.T', { name: 'T', num_replicas: 3 }), 10039);
  await useJetStream(third!, 'enabled');
  await client.api('STREAM.CREATE.U', { name: 'U', num_replicas: 3 }, { timeoutMs: 20_000 });
  await cluster.until('a leader', () => client.ask('S'));
  assert.deepEqual((await client.api('STREAM.NAMES')).streams, ['S', 'U']);
  await useJetStream(follower, 'enabled');
  await cluster.until(
    'the stream',
    () => messagesOf(follower, 'S') === 2 && streamOf(follower, 'S')?.consumers.get('C')?.replica,
  );
});

test('the streams of an account that is gone can be purged', async () => {
  const cluster = await SimJsCluster.start();
  await addStream(cluster.client(undefined, 'B'), 'S');
  for (const node of cluster.nodes) {
    node.config = node.config.replace(/^ *B \{.*/m, '');
    await node.reload();
  }
  await cluster.client(undefined, 'SYS').api('ACCOUNT.PURGE.B');
  await cluster.sleep(1000);
  for (const { disk } of cluster.nodes)
    assert.deepEqual(await cluster.time.drive(namesIn(disk, `${store}/B/streams`)), []);
});

test('a stream of a newer server is offline, and its assignment is kept as it came', async () => {
  const cluster = await SimJsCluster.start();
  const { client, leader, follower } = await filled(cluster, 'S');
  const entryOf = (node: SimJsNode) =>
    encodeMetaOp({ op: 'update', assignment: metaOf(node).applied.stream('A', 'S')! }).toString();
  const newer = '"later":18446744073709551615,"retention":"other"';
  metaOf(leader).propose(
    decodeMetaOp(Buffer.from(entryOf(leader).replace('"retention":"limits"', newer))),
  );
  await cluster.sleep(1000);
  assert.equal(await codeOf(client, 'STREAM.INFO.S'), 10194);
  assert.match((await client.api('STREAM.LIST')).offline.S, /^unsupported - config error/);
  assert.equal(await client.ask('S'), undefined);
  await follower.stop();
  await follower.start();
  assert.ok(entryOf(follower).includes(newer));
  await cluster.sleep(3000);
  assert.deepEqual(await cluster.time.drive(namesIn(follower.disk, `${store}/A/streams`)), ['S']);
  await client.api('STREAM.DELETE.S');
  await addStream(client, 'S');
  assert.equal(await client.store('S'), 1);
});

for (const num_replicas of [1, 3]) {
  test(`a backup is restored with its consumers, on ${num_replicas} of three servers`, async () => {
    const cluster = await SimJsCluster.start();
    const client = cluster.client();
    await addStream(client, 'S', { num_replicas, retention: 'interest' });
    await addConsumer(client, 'S', 'C');
    for (const text of ['a', 'b', 'c']) await client.store('S', text);
    await client.ack((await client.fetch('S', 'C'))[0]!);
    await cluster.sleep(500);
    const backup = await backUp(cluster, client, 'S');
    assert.equal(await codeOf(client, 'STREAM.RESTORE.S', { config: backup.config }), 10130);
    await client.api('STREAM.DELETE.S');
    assert.ok(
      (await restore(cluster, client, { ...backup, chunks: [Buffer.from('this is no backup')] }))
        .error,
    );
    await cluster.until('a free name', async () => (await client.api('STREAM.NAMES')).total === 0);
    const { state, cluster: group } = await restore(cluster, client, backup);
    assert.deepEqual([state.messages, state.consumer_count], [2, 1]);
    if (num_replicas > 1) await cluster.node(group.leader).kill();
    await cluster.leaderOf('S', 'C');
    assert.deepEqual(
      (await cluster.client().fetch('S', 'C', 3)).map(({ payload }) => payload.toString()),
      ['b', 'c'],
    );
  });
}

test('a backup has the consumers that run on other servers', async () => {
  const cluster = await SimJsCluster.start();
  const { client } = await filled(cluster, 'S');
  await client.store('S', 'new');
  const names = ['D', 'E', 'F', 'G', 'H'];
  for (const name of names) {
    await addConsumer(client, 'S', name, { num_replicas: 1 });
    await client.ack((await client.fetch('S', name))[0]!);
  }
  const backup = await backUp(cluster, client, 'S');
  await client.api('STREAM.DELETE.S');
  await restore(cluster, client, backup);
  for (const name of names)
    assert.equal((await client.fetch('S', name))[0]?.payload.toString(), 'new');
  assert.deepEqual(cluster.nodes.flatMap(keptIn), []);
});

test('a start of all servers with a wrong key loses nothing', async () => {
  const cluster = await SimJsCluster.start({ jetstream: 'key: right' });
  await filled(cluster, 'S');
  for (const key of ['wrong', 'right']) {
    for (const node of cluster.nodes) {
      await node.stop();
      node.config = node.config.replace(/key: \w+/, `key: ${key}`);
    }
    await Promise.allSettled(cluster.nodes.map((node) => node.start()));
    await cluster.sleep(3000);
  }
  await cluster.leaderOf('S');
  assert.equal(await cluster.client().store('S'), 2);
});

test('meta_compact and meta_compact_size say when the meta log is compacted', async () => {
  for (const jetstream of ['meta_compact: 9', 'meta_compact_size: 5000']) {
    const cluster = await SimJsCluster.start({ jetstream });
    const { snapshots } = metaOf(cluster.nodes[0]!).group;
    assert.equal(await cluster.time.drive(snapshots.take()), false);
    await filled(cluster, 'S', 'T', 'U', 'V');
    assert.ok(snapshots.index > 0);
  }
});

test('a server that starts asks for each snapshot of the meta group only once', async (t) => {
  const cluster = await SimJsCluster.start({ jetstream: 'meta_compact: 1000' });
  const { follower } = await filled(cluster, 'S', 'T');
  let asked = 0;
  // Without this bound, an endless series of snapshots would stop simulated time.
  patchesOf(t).around(GroupSnapshots, 'take', (_snapshots, take) => ++asked > 1000 || take());
  await follower.kill();
  follower.config = follower.config.replace('meta_compact: 1000', 'meta_compact: 1');
  await follower.start();
  await cluster.ready();
  assert.ok(asked < 10, `${asked} snapshots`);
  assert.ok(metaOf(follower).group.snapshots.index > 0);
});

test('a cluster needs routes', async () => {
  const [first] = new SimJsCluster().nodes as [SimJsNode];
  first.config = first.config.replace(/^routes: .*/m, '');
  await assert.rejects(first.start(), /JetStream cluster requires configured routes/);
});

test('clusters that gateways join are one JetStream', async () => {
  const cluster = new SimJsCluster({ servers: 4 });
  const urls = (name: string, port: number) =>
    JSON.stringify((name === 'EAST' ? [1, 2] : [3, 4]).map((at) => `nats://10.0.0.${at}:${port}`));
  const gateways = ['EAST', 'WEST']
    .map((name) => `{ name: ${name}, urls: ${urls(name, 7222)} }`)
    .join();
  for (const [index, node] of cluster.nodes.entries()) {
    const name = index < 2 ? 'EAST' : 'WEST';
    node.config = node.config
      .replace('name: C', `name: ${name}`)
      .replace(/^routes: .*/m, `routes: ${urls(name, 6222)}`);
    node.config += `gateway { name: ${name}, listen: "${node.address}:7222", gateways: [${gateways}] }`;
  }
  await cluster.startAll();
  await cluster.until('four members', () =>
    cluster.nodes.every((node) => metaOf(node).group.core.members.peers.length === 4),
  );
  await cluster.sleep(2000);
  const [east, west] = [cluster.client(cluster.node('n1')), cluster.client(cluster.node('n4'))];
  assert.equal((await addStream(east, 'NEAR', { num_replicas: 2 })).cluster.name, 'EAST');
  assert.equal(
    (await addStream(east, 'FAR', { num_replicas: 2, placement: { cluster: 'WEST' } })).cluster
      .name,
    'WEST',
  );
  await east.store('FAR');
  await addConsumer(east, 'FAR', 'C');
  assert.equal((await east.fetch('FAR', 'C')).length, 1);
  assert.equal((await west.api('STREAM.LIST')).streams.length, 2);
});

test('a leaf node with a domain of its own mirrors a stream of the cluster, and is mirrored', async () => {
  const cluster = await SimJsCluster.start({
    jetstream: 'domain: hub',
    own: (index) => `leafnodes { listen: "10.0.0.${index + 1}:7422" }`,
  });
  const leaf = cluster.add();
  leaf.config = leaf.config
    .replace('domain: hub', 'domain: leaf')
    .replace(
      /^cluster \{.*/ms,
      'leafnodes { remotes: [{ url: "nats://a:a@10.0.0.1:7422", account: A }] }',
    );
  await leaf.start();
  await cluster.sleep(1000);
  const [atHub, atLeaf] = [cluster.client(cluster.node('n2')), cluster.client(leaf)];
  await atLeaf.ask('$JS.hub.API.STREAM.CREATE.S', { name: 'S', num_replicas: 3 });
  await atLeaf.store('S');
  await addStream(atLeaf, 'L', {
    num_replicas: 1,
    mirror: { name: 'S', external: { api: '$JS.hub.API' } },
  });
  await addStream(atHub, 'M', { mirror: { name: 'L', external: { api: '$JS.leaf.API' } } });
  await cluster.until(
    'the message',
    async () => (await atHub.api('STREAM.INFO.M')).state.messages === 1,
    3000,
  );
});
