import assert from 'node:assert/strict';
import { test } from 'node:test';
import { balanceRules } from '../../../src/jetstream/meta/balance/balance-rules.ts';
import { findingsOf } from '../../dashboard/sim-findings.ts';
import { blocksOf } from '../../documents/blocks.ts';
import { streamsOf } from '../../sim/replication/replicas.ts';
import type { Json } from '../harness/js-client.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { assertWhole, errorOf, serversOf, settled, tagged } from '../steps/peers-world.ts';
import {
  busiestOf,
  busyCluster,
  found,
  grow,
  logged,
  plainStreams,
  setOption,
  steadyLoad,
  untilFound,
} from './balance-world.ts';

const stepsOf = (cluster: SimJsCluster): string[] => logged(cluster, /Balancer moves/);

test('by default no data moves and a finding has the plan, and a reload to auto carries it out', async () => {
  const { cluster, client, names } = await busyCluster(plainStreams(6));
  const endLoad = steadyLoad(cluster, names);
  await grow(cluster, 6);
  const before = await busiestOf(cluster, client);
  const { cause, commands = [] } = await untilFound(cluster, 'load_uneven');
  assert.match(cause, /^Server n[123] has 2\.\d times the average JetStream load/);
  assert.match(
    commands.join('\n'),
    /^nats request '\$JS.API.ACCOUNT.STREAM.MOVE.A.S\d' '\{"server":"n[123]","tnatsd_to":"n[456]"\}'/m,
  );
  await cluster.sleep(60_000);
  assert.equal(await busiestOf(cluster, client), before);

  await assert.rejects(
    setOption(cluster.nodes, 'balance', 'always'),
    /balance takes "manual" or "auto", not "always"/,
  );
  await setOption(cluster.nodes, 'balance', 'auto');
  await cluster.sleep(60_000);
  assert.ok((await busiestOf(cluster, client)) <= 1.3);
  assert.equal(await found(cluster, 'load_uneven'), undefined);
  await endLoad();
});

test('the servers take turns as the first leaders of new streams', async () => {
  const { client } = await busyCluster(plainStreams(12));
  const leaders = (await client.api('STREAM.LIST')).streams.map(
    ({ cluster }: Json) => cluster.leader,
  );
  assert.deepEqual(
    leaders.sort(),
    ['n1', 'n2', 'n3'].flatMap((name) => Array(4).fill(name)),
  );
});

test('a small load on idle threads causes neither a finding nor a move', async () => {
  const { cluster, names } = await busyCluster(plainStreams(4), {}, 0.1);
  const endLoad = steadyLoad(cluster, names);
  await grow(cluster, 5);
  await cluster.sleep(100_000);
  assert.equal(await found(cluster, 'load_uneven'), undefined);
  await setOption(cluster.nodes, 'balance', 'auto');
  await cluster.sleep(50_000);
  assert.deepEqual(stepsOf(cluster), []);
  await endLoad();
});

const healthErrors: Record<string, (cluster: SimJsCluster, node: SimJsNode) => unknown> = {
  'is down': (_, node) => node.kill(),
  'is behind': (_, node) => node.disk.fail('write', 'EIO', { times: Infinity }),
  'is in lame duck mode': async (cluster, node) => {
    await cluster.connect(node);
    node.program!.server.enterLameDuck();
  },
};

for (const [reason, cause] of Object.entries(healthErrors)) {
  test(`the balancer pauses while a server ${reason}`, async () => {
    const { cluster, names } = await busyCluster(plainStreams(4), {
      jetstream: 'balance: auto',
      own: () => 'lame_duck_grace_period: "9m"\nlame_duck_duration: "10m"',
    });
    const endLoad = steadyLoad(cluster, names);
    await grow(cluster, 5);
    await cluster.sleep(5000);
    const n3 = cluster.node('n3');
    await cause(cluster, n3);
    await cluster.sleep(120_000);
    assert.deepEqual(stepsOf(cluster), []);
    assert.notDeepEqual(
      logged(cluster, new RegExp(`Balancer pauses, because server n3 ${reason}`)),
      [],
    );
    await n3.kill();
    n3.mendDisk();
    await n3.start();
    await cluster.sleep(120_000);
    assert.notDeepEqual(stepsOf(cluster), []);
    await endLoad();
  });
}

for (const replicas of [1, 3]) {
  test(`a move that cannot finish keeps all ${replicas} replicas, and the next meta leader gives it up`, async () => {
    const { cluster, client, names } = await busyCluster([{ num_replicas: replicas }]);
    await grow(cluster, 4);
    await cluster.sleep(5000);
    const servers = serversOf(await client.api('STREAM.INFO.S0'));
    const endLoad = steadyLoad(cluster, names);
    const system = cluster.client(undefined, 'SYS');
    await cluster.node('n4').kill();
    await system.api('ACCOUNT.STREAM.MOVE.A.S0', { server: servers[0], tnatsd_to: 'n4' });
    await cluster.sleep(30_000);
    await system.api('META.LEADER.STEPDOWN');
    await untilFound(cluster, 'move_failed', /stream A > S0 to n4 made no progress/);
    await assertWhole(cluster, 'S0', servers);
    assert.ok((await endLoad()) < 2000);
  });
}

test('the old replica stays if the new server dies while it fetches the messages', async () => {
  const { cluster, client } = await busyCluster(plainStreams(1));
  await grow(cluster, 4);
  await client.api('CONSUMER.DELETE.S0.C');
  for (let i = 0; i < 10; i++) await client.store('S0', Buffer.alloc(500_000));
  await cluster.sleep(5000);
  const n4 = cluster.node('n4');
  const move = { server: 'n2', tnatsd_to: 'n4' };
  await cluster.client(undefined, 'SYS').api('ACCOUNT.STREAM.MOVE.A.S0', move);
  await cluster.until('the fetch', () => streamsOf(n4)[0]?.replica?.lag, 10_000, 0.2);
  await n4.kill();
  await untilFound(cluster, 'move_failed');
  assert.equal((await settled(cluster, 'S0', ['n1', 'n2', 'n3'])).state.messages, 20);
});

for (const returns of [false, true]) {
  test(`a stream with one replica keeps working if its new server dies, and ${returns ? 'returns' : 'stays away'}`, async () => {
    const { cluster, client } = await busyCluster([{ num_replicas: 1 }]);
    await grow(cluster, 4);
    for (let i = 0; i < 10; i++) await client.store('S0', Buffer.alloc(500_000));
    await cluster.sleep(5000);
    const [{ name }, n4] = [await cluster.leaderOf('S0'), cluster.node('n4')];
    const move = { server: name, tnatsd_to: 'n4' };
    await cluster.client(undefined, 'SYS').api('ACCOUNT.STREAM.MOVE.A.S0', move);
    n4.disk.costMs = { read: 0, sync: 5 };
    const isFetching = (): boolean => {
      const { lastSequence = 0 } = streamsOf(n4)[0]?.store.state() ?? {};
      return lastSequence > 12 && lastSequence < 20;
    };
    await cluster.until('the fetch', isFetching, 10_000, 0.2);
    await n4.kill();
    assert.equal(await client.store('S0', 'x', { timeoutMs: 4000 }), 21);
    await cluster.sleep(30_000);
    assert.equal(await client.store('S0'), 22);
    for (const node of cluster.running) {
      const { findings } = await findingsOf(cluster, node);
      assert.deepEqual(
        findings.filter(({ kind }) => kind === 'no_leader'),
        [],
      );
    }
    await (returns ? n4.start() : untilFound(cluster, 'move_failed'));
    assert.equal((await assertWhole(cluster, 'S0', [returns ? 'n4' : name])).state.messages, 22);
  });
}

test('a move to a named server is checked, and that server succeeds the leader', async () => {
  const { cluster, client } = await busyCluster([{ placement: { tags: ['!n5'] } }], tagged);
  await grow(cluster, 5);
  await cluster.sleep(5000);
  const system = cluster.client(undefined, 'SYS');
  const { name: server } = await cluster.leaderOf('S0');
  const move = (to: string, tags?: string[]) =>
    errorOf(system, 'ACCOUNT.STREAM.MOVE.A.S0', { server, tnatsd_to: to, tags });
  assert.match(await move('n9'), /not a member/);
  assert.match(await move('n2'), /already has a replica/);
  assert.match(await move('n5'), /tags/);
  assert.match(await move('n4', ['even']), /bad request/);
  await move('n4');
  await assertWhole(
    cluster,
    'S0',
    ['n1', 'n2', 'n3', 'n4'].filter((name) => name !== server),
  );
  assert.equal((await client.api('STREAM.INFO.S0')).cluster.leader, 'n4');
});

test('the balancer does not fill a server that was just evacuated', async () => {
  const { cluster, names } = await busyCluster(plainStreams(4), {
    servers: 4,
    jetstream: 'balance: auto',
  });
  const endLoad = steadyLoad(cluster, names);
  await cluster.client(undefined, 'SYS').api('SERVER.EVACUATE', { peer: 'n4' });
  await cluster.sleep(120_000);
  for (const name of names) await assertWhole(cluster, name, ['n1', 'n2', 'n3']);
  await endLoad();
});

test('a finding names the stream that saturates a thread on its own', async (t) => {
  const { loadMin } = balanceRules.saturated;
  t.after(() => Object.assign(balanceRules.saturated, { loadMin }));
  balanceRules.saturated.loadMin = 0.5;
  const { cluster } = await busyCluster(plainStreams(2), {}, 0.95);
  const endFirst = steadyLoad(cluster, ['S1']);
  const { server, stream } = await untilFound(cluster, 'stream_saturates');
  assert.deepEqual([server, stream], [(await cluster.leaderOf('S1')).name, 'S1']);
  const endSecond = steadyLoad(cluster, ['S0']);
  await cluster.sleep(60_000);
  assert.equal(await found(cluster, 'stream_saturates'), undefined);
  await Promise.all([endFirst(), endSecond()]);
});

test('the mapping of the manual splits a stream, and keeps each subject in one part', async () => {
  const { text } = blocksOf('docs/BALANCE.md', 'conf').at(-1)!;
  const parts = ['*', '0.*', '1.*'].map((rest, i) => ({ subjects: [`S${i}`, `orders.${rest}`] }));
  const { cluster, client } = await busyCluster(parts);
  for (const node of cluster.nodes) {
    node.config = node.config.replace('A { ', `A { ${text}\n`);
    await node.reload();
  }
  const publish = () =>
    Promise.all([1, 2, 3, 4].map(async (id) => (await client.ask(`orders.${id}`)).stream));
  const streams = await publish();
  assert.deepEqual(new Set(streams), new Set(['S1', 'S2']));
  assert.deepEqual(await publish(), streams);
});
