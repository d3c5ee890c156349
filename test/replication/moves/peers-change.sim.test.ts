import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed, times } from '../../../src/base/test-support/seeds.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import {
  addConsumer,
  assertWhole,
  errorOf,
  filled,
  monitor,
  serversOf,
  settled,
  tagged,
  underLoad,
} from '../steps/peers-world.ts';

async function started(servers: number, jetstream = '') {
  const cluster = await SimJsCluster.start({ seed, servers, jetstream, ...tagged });
  const on = (tag: string) => ({ placement: { tags: [tag] } });
  return { cluster, client: cluster.client(), system: cluster.client(undefined, 'SYS'), on };
}

for (const storage of ['file', 'memory']) {
  test(`a ${storage} stream and its consumer are scaled up and down under load`, async () => {
    const { cluster, client } = await started(5);
    await filled(client, { name: 'S', storage });
    const check = underLoad(cluster, 'S');
    for (const num_replicas of storage === 'file' ? [3, 5, 2, 1] : [3, 1]) {
      await client.api('STREAM.UPDATE.S', { name: 'S', storage, num_replicas });
      await assertWhole(cluster, 'S', num_replicas);
      await client.api('STREAM.LEADER.STEPDOWN.S');
      await assertWhole(cluster, 'S', num_replicas);
    }
    await check();
    await cluster.sleep(1000);
    const groups = cluster.nodes.map((node) => clusterOf(node.jetstream)?.groups.all.size);
    assert.deepEqual(groups, [1, 1, 1, 1, 1]);
  });
}

test('a consumer is scaled and moved by itself, and follows a change of retention', async () => {
  const { cluster, client } = await started(3);
  await filled(client, { name: 'S', num_replicas: 3 });
  for (const num_replicas of [1, 2, 1]) {
    await addConsumer(client, 'S', { durable_name: 'C', num_replicas });
    await settled(cluster, 'S.C', num_replicas);
  }
  for (const how of ['EVACUATE', 'REMOVE']) {
    const peer = (await settled(cluster, 'S.C', 1)).cluster.leader;
    await client.api(`CONSUMER.PEER.${how}.S.C`, { peer });
    await cluster.sleep(100);
    const info = await settled(cluster, 'S.C', 1);
    assert.notEqual(info.cluster.leader, peer);
    assert.equal(info.ack_floor.stream_seq, 4);
  }
  await client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 3, retention: 'interest' });
  await settled(cluster, 'S.C', 3);
  await cluster.until('a sweep', async () => (await settled(cluster, 'S', 3)).state.messages === 6);
});

test('a stream moves by its placement and by request, under load', async () => {
  const { cluster, client, system, on } = await started(4);
  await filled(client, { name: 'S', num_replicas: 2, ...on('odd') });
  await filled(client, { name: 'ONE', ...on('even') });
  const check = underLoad(cluster, 'S');
  assert.match(await errorOf(client, 'STREAM.UPDATE.S', { name: 'S', ...on('even') }), /^10123/);
  await client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 2, ...on('even') });
  await assertWhole(cluster, 'S', ['n2', 'n4']);
  await check();
  const server = (await cluster.leaderOf('ONE')).name;
  assert.match(await errorOf(system, 'ACCOUNT.STREAM.MOVE.A.ONE', { server: 'n1' }), /^10040/);
  await system.api('ACCOUNT.STREAM.MOVE.A.ONE', { server });
  await assertWhole(cluster, 'ONE', [server === 'n2' ? 'n4' : 'n2']);
});

test('a move that cannot end says why, and is cancelled', async () => {
  const { cluster, client, on } = await started(3);
  await filled(client, { name: 'S', ...on('n1') });
  assert.match(await errorOf(client, 'STREAM.CANCEL_MOVE.S'), /^10129/);
  const [target] = cluster.others(cluster.node('n1'), await cluster.metaLeader());
  await target!.kill();
  await client.api('STREAM.UPDATE.S', { name: 'S', ...on(target!.name) });
  await cluster.sleep(3000);
  const { desired } = (await client.api('STREAM.INFO.S')).cluster;
  assert.deepEqual(desired.status, {
    description: 'waiting for quorum to add peer',
    type: 'quorum',
  });
  await client.store('S');
  assert.match(await errorOf(client, 'STREAM.UPDATE.S', { name: 'S', ...on('odd') }), /^10124/);
  assert.match((await client.api('STREAM.CANCEL_MOVE.S')).type, /stream_cancel_move_response/);
  assert.deepEqual((await assertWhole(cluster, 'S', ['n1'])).config.placement.tags, ['n1']);
});

test('a change of peers goes on after power cuts at any of its steps', async () => {
  const { cluster, client, on } = await started(4);
  await filled(client, { name: 'S', num_replicas: 2, ...on('odd') });
  await filled(client, { name: 'T' });
  for (let round = 0; round < 2 * times; round++) {
    const [tag, servers, num_replicas] =
      round % 2 ? ['odd', ['n1', 'n3'], 1] : ['even', ['n2', 'n4'], 3];
    await cluster.metaLeader();
    await cluster.client().api('STREAM.UPDATE.S', { name: 'S', num_replicas: 2, ...on(tag) });
    await cluster.client().api('STREAM.UPDATE.T', { name: 'T', num_replicas });
    await cluster.sleep(cluster.platform.random.below(1000));
    for (const node of cluster.nodes) node.powerCut();
    await cluster.startAll();
    await cluster.metaLeader();
    await assertWhole(cluster, 'S', servers);
    await assertWhole(cluster, 'T', num_replicas);
  }
});

test('a peer of a stream is replaced, if there is another server', async () => {
  const { cluster, client } = await started(4);
  await filled(client, { name: 'S', num_replicas: 3 });
  for (const how of ['REMOVE', 'EVACUATE', 'REMOVE']) {
    const leader = await cluster.leaderOf('S');
    await client.api(`STREAM.PEER.${how}.S`, { peer: leader.name });
    await assertWhole(
      cluster,
      'S',
      cluster.others(leader).map(({ name }) => name),
    );
    assert.match(await errorOf(client, `STREAM.PEER.${how}.S`, { peer: leader.name }), /^10040/);
  }
  await client.api('STREAM.CREATE.ALL', { name: 'ALL', num_replicas: 4 });
  assert.match(await errorOf(client, 'STREAM.PEER.REMOVE.ALL', { peer: 'n1' }), /^10075/);
});

test('removing a peer or a running server moves its last copies away first', async () => {
  const { cluster, client, system } = await started(4);
  const [first] = serversOf(await filled(client, { name: 'S' }));
  await client.api('STREAM.PEER.REMOVE.S', { peer: first });
  await cluster.sleep(100);
  const [second] = serversOf(await assertWhole(cluster, 'S', 1));
  assert.notEqual(second, first);
  const told = system.collect('$JS.EVENT.ADVISORY.SERVER.REMOVED');
  await system.api('SERVER.REMOVE', { peer: second });
  await cluster.sleep(2000);
  await assertWhole(cluster, 'S', 1);
  assert.equal((await monitor(cluster, cluster.node(second!), 'JSZ')).disabled, true);
  assert.equal(told.length, 1);
  assert.match(await errorOf(system, 'SERVER.REMOVE', { peer: second }), /^10044/);
});

test('a stream whose last copy is on a removed server waits for it', async () => {
  const { cluster, client, system, on } = await started(3);
  await filled(client, { name: 'S', ...on('n3') });
  assert.match(
    await errorOf(system, 'SERVER.REMOVE', { peer: 'n3' }),
    /stream 'A > S' still needs the server's copy of its data/,
  );
  await client.api('STREAM.UPDATE.S', { name: 'S' });
  await cluster.node('n3').stop();
  await cluster.metaLeader();
  await system.api('SERVER.REMOVE', { peer: 'n3' });
  await cluster.sleep(2000);
  assert.match(await errorOf(client, 'STREAM.INFO.S'), /^10118/);
  await cluster.node('n3').start();
  await assertWhole(cluster, 'S', ['n3']);
});

test('an evacuated server stays empty, and its streams are healed by a new one', async () => {
  const { cluster, client, system } = await started(3);
  await filled(client, { name: 'S', num_replicas: 3 });
  await system.api('SERVER.EVACUATE', { peer: 'n2' });
  await assertWhole(cluster, 'S', ['n1', 'n3']);
  await system.api('META.LEADER.STEPDOWN');
  await cluster.sleep(3000);
  await cluster.add().start();
  await assertWhole(cluster, 'S', ['n1', 'n3', 'n4']);
});

test('the meta leader removes itself', async () => {
  const { cluster, client, system } = await started(4);
  await filled(client, { name: 'S', num_replicas: 4 });
  const leader = await cluster.metaLeader();
  await system.api('SERVER.REMOVE', { peer: leader.name });
  await assertWhole(
    cluster,
    'S',
    cluster.others(leader).map(({ name }) => name),
  );
});

test('the last of three servers is rescued, and goes on with what it has', async () => {
  const { cluster, client, system } = await started(3);
  await filled(client, { name: 'S', num_replicas: 3 });
  const lost = client.collect('$JS.EVENT.ADVISORY.STREAM.QUORUM_LOST.S');
  assert.match(await errorOf(system, 'META.RESCUE', { quorum_needed: 1 }), /^10224 .*leader/);
  await cluster.sleep(100);
  for (const name of ['n2', 'n3']) await cluster.node(name).wipe();
  await cluster.sleep(35_000);
  assert.ok(lost.length > 0);
  const { prev_quorum, new_quorum } = await system.api('META.RESCUE', { quorum_needed: 1 });
  assert.deepEqual([prev_quorum, new_quorum], [2, 1]);
  await cluster.sleep(2000);
  for (const peer of ['n2', 'n3']) await system.api('SERVER.REMOVE', { peer });
  await assertWhole(cluster, 'S', ['n1']);
  assert.equal(await client.store('S'), 11);
  await Promise.all([cluster.add().start(), cluster.add().start()]);
  await assertWhole(cluster, 'S', ['n1', 'n4', 'n5']);
});

test('max_ha_assets counts streams and consumers, and what is deleted no more', async () => {
  const { client } = await started(3, 'limits { max_ha_assets: 2 }');
  await filled(client, { name: 'S', num_replicas: 3 });
  await assert.rejects(addConsumer(client, 'S', { durable_name: 'D' }), /10023/);
  const config = { name: 'T', num_replicas: 3 };
  assert.match(await errorOf(client, 'STREAM.CREATE.T', config), /^10005 .*miscellaneous issue/);
  await client.api('STREAM.CREATE.T', { name: 'T' });
  assert.match(await errorOf(client, 'STREAM.UPDATE.T', config), /^10023/);
  await client.api('CONSUMER.DELETE.S.C');
  await client.api('STREAM.UPDATE.T', config);
});

test('only the system account commands servers and other accounts', async () => {
  const { cluster, client, system } = await started(3);
  await filled(client, { name: 'S' });
  const other = cluster.client(undefined, 'B');
  for (const subject of [
    'META.LEADER.STEPDOWN',
    'META.RESCUE',
    'SERVER.REMOVE',
    'ACCOUNT.PURGE.A',
    'ACCOUNT.STREAM.MOVE.A.S',
  ]) {
    for (const headers of [{}, { 'Nats-Request-Info': '{"acc":"SYS","svc":"SYS"}' }]) {
      const answer = await other.tryApi(subject, {}, { headers, timeoutMs: 200 });
      assert.ok(answer === undefined || answer.type.endsWith('system_response'), subject);
    }
  }
  await assertWhole(cluster, 'S', 1);
  await system.api('ACCOUNT.PURGE.A');
  assert.equal((await client.api('STREAM.NAMES')).total, 0);
});

test('what a dead server had alone in memory or as a consumer begins anew when it is removed', async () => {
  const { cluster, client, system, on } = await started(4);
  await filled(client, { name: 'S', num_replicas: 2, ...on('even') });
  const dead = (await addConsumer(client, 'S', { durable_name: 'ONE', num_replicas: 1 })).cluster
    .leader;
  await filled(client, { name: 'M', storage: 'memory', ...on(dead) });
  await client.api('STREAM.UPDATE.M', { name: 'M', storage: 'memory' });
  await client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 2 });
  await cluster.node(dead).wipe();
  await cluster.sleep(4000);
  await cluster.metaLeader();
  await system.api('SERVER.REMOVE', { peer: dead });
  await assertWhole(cluster, 'S', 2);
  assert.equal((await settled(cluster, 'S.ONE', 1)).num_pending, 10);
  assert.equal((await settled(cluster, 'M', 1)).state.messages, 0);
});

test('a group elects without a removed peer that is wanted back at once', async () => {
  const { cluster, client, system, on } = await started(4);
  await filled(client, { name: 'S', num_replicas: 2, ...on('even') });
  await client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 2 });
  await system.tryApi('META.LEADER.STEPDOWN', { placement: { preferred: 'n1' } });
  await cluster.metaLeader();
  const leader = await cluster.leaderOf('S');
  await leader.wipe();
  await client.api('STREAM.PEER.REMOVE.S', { peer: leader.name });
  await client.tryApi('STREAM.UPDATE.S', { name: 'S', num_replicas: 4 });
  await leader.start();
  await assertWhole(cluster, 'S', 4);
});

test('a server that is down is removed by its name, also after a restart of the others', async () => {
  const { cluster } = await started(3);
  for (const node of cluster.nodes) await node.stop();
  await Promise.all(['n1', 'n2'].map((name) => cluster.node(name).start()));
  const leader = await cluster.metaLeader();
  assert.ok((await cluster.client(leader, 'SYS').api('SERVER.REMOVE', { peer: 'n3' })).success);
});
