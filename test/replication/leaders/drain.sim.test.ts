import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import {
  busyCluster,
  found,
  grow,
  logged,
  plainStreams,
  setOption,
  steadyLoad,
  untilFound,
} from '../moves/balance-world.ts';
import { assertWhole, errorOf, tagged } from '../steps/peers-world.ts';

test('a drained server gives all its streams away, gets no new ones, and says when it is empty', async () => {
  const single = { num_replicas: 1, placement: { tags: ['even'] } };
  const streams = [single, { storage: 'memory' }, ...plainStreams(5)];
  const { cluster, client, names } = await busyCluster(streams, tagged, 0);
  const endLoad = steadyLoad(cluster, names);
  await setOption(cluster.nodes, 'drain', '[n2, typo]');
  await untilFound(
    cluster,
    'server_draining',
    /n2 .* has 7 streams left, but stream 'A > S\d' cannot move: no other server can take it/,
  );
  await assertWhole(cluster, 'S2', ['n1', 'n2', 'n3']);
  assert.equal(
    logged(cluster, /"drain" names servers that are not in the cluster: typo$/).length,
    3,
  );
  const pinned = { name: 'NEW', placement: { tags: ['n2'] } };
  assert.match(await errorOf(client, 'STREAM.CREATE.NEW', pinned), /exclude tag set/);

  await cluster.client(undefined, 'SYS').api('META.LEADER.STEPDOWN');
  await grow(cluster, 4);
  assert.equal((await untilFound(cluster, 'server_drained')).server, 'n2');
  for (const name of names)
    await assertWhole(cluster, name, name === 'S0' ? ['n4'] : ['n1', 'n3', 'n4']);
  assert.ok((await endLoad()) < 2000);
  await cluster.sleep(20_000);
  assert.equal(logged(cluster, /from n2 to n4, because n2 is being drained/).length, 7);
  assert.equal(logged(cluster, /JetStream is drained/).length, 1);

  await setOption(cluster.nodes, 'drain', '[]');
  await cluster.sleep(11_000);
  await client.api('STREAM.CREATE.NEW', pinned);
  assert.equal(await found(cluster, 'server_draining'), undefined);
});

for (const replicas of [1, 3]) {
  test(`${replicas} replicas that nearly fill their account move, and its limit holds as before`, async () => {
    const accounts = `accounts {
      A { jetstream { max_file: ${replicas * 120_000} }, users: [{ user: a, password: a }] }
      SYS { users: [{ user: sys, password: sys }] }
    }
    system_account: SYS`;
    const { cluster, client } = await busyCluster([{ num_replicas: replicas }], { accounts }, 0);
    await client.store('S0', Buffer.alloc(100_000));
    await grow(cluster, 4);
    const node = await cluster.leaderOf('S0');
    await setOption([node], 'drain', node.name);
    await cluster.until('the move', () => logged(cluster, /Balancer moves/).length > 0);
    for (let i = 0; i < 150; i++) {
      client.publish('S0');
      await cluster.sleep(20);
    }
    await untilFound(cluster, 'server_drained');
    assert.deepEqual(logged(cluster, /limits exceeded/), []);
    // Servers report their usage four times a second.
    await cluster.sleep(500);
    const { state } = await client.api('STREAM.INFO.S0');
    assert.equal((await client.api('INFO')).storage, replicas * state.bytes);
    assert.equal((await client.ask('S0', Buffer.alloc(30_000))).error.err_code, 10_002);
  });
}

test('an empty server is drained only when the meta leader knows of the drain, each time', async () => {
  const { cluster, client } = await busyCluster([], tagged, 0);
  const node = cluster.others(await cluster.metaLeader())[0]!;
  const { drain } = clusterOf(node.jetstream)!.peers.balanceMember;
  for (let round = 0; round < 2; round++) {
    await cluster.sleep(4000);
    await setOption([node], 'drain', '[]');
    await cluster.sleep(300);
    await setOption([node], 'drain', node.name);
    await cluster.until('the drain', () => drain.state?.streams === 0);
    const pinned = { name: 'NEW', placement: { tags: [node.name] } };
    assert.match(await errorOf(client, 'STREAM.CREATE.NEW', pinned), /exclude tag set/);
  }
});

test('a drained meta leader steps down, because the CLI does not remove a leader', async () => {
  const { cluster } = await busyCluster(plainStreams(1));
  await grow(cluster, 4);
  const { name } = await cluster.metaLeader();
  await setOption(cluster.nodes, 'drain', `[${name}]`);
  await untilFound(cluster, 'server_drained');
  await cluster.sleep(3000);
  assert.notEqual((await cluster.metaLeader()).name, name);
});

test('a drain names the server that gets no replicas for now', async () => {
  const { cluster } = await busyCluster(plainStreams(1));
  await grow(cluster, 4);
  await cluster.sleep(5000);
  await cluster.node('n4').kill();
  const move = { server: 'n2', tnatsd_to: 'n4' };
  await cluster.client(undefined, 'SYS').api('ACCOUNT.STREAM.MOVE.A.S0', move);
  await untilFound(cluster, 'move_failed');
  await cluster.startAll();
  await setOption(cluster.nodes, 'drain', '[n2]');
  await untilFound(cluster, 'server_draining', /no replicas go to n4 for 10 minutes/);
});

test('a server that was removed and then stopped is not reported as offline', async () => {
  const { cluster } = await busyCluster([], { servers: 4 }, 0);
  await cluster.client(cluster.node('n1'), 'SYS').api('SERVER.REMOVE', { peer: 'n4' });
  await cluster.sleep(12_000);
  assert.equal(await found(cluster, 'server_offline'), undefined);
  await cluster.node('n4').stop();
  await cluster.sleep(12_000);
  assert.equal(await found(cluster, 'server_offline'), undefined);
});
