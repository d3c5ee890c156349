import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nameHash } from '../../../src/base/name-hash.ts';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { peersMax } from '../../../src/jetstream/meta/place/peer-table.ts';
import { serverFacts } from '../../../src/monitor/survey/own-server.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { errorOf, filled, monitor, tagged } from '../steps/peers-world.ts';

async function started(streams: number) {
  const cluster = await SimJsCluster.start({ seed, ...tagged });
  const client = cluster.client();
  for (let at = 0; at < streams; at++) await filled(client, { name: `S${at}`, num_replicas: 3 });
  const led = async (kind: 'streams' | 'consumers'): Promise<number[]> => {
    const all = await Promise.all(
      cluster.nodes.map((node) => monitor(cluster, node, 'JSZ', { raft: true })),
    );
    return all.map((jsz) => jsz[`${kind}_leader`] ?? 0);
  };
  return { cluster, client, led };
}

test('leaders step down to the server that is named or fits, and that is told', async () => {
  const { cluster, client } = await started(1);
  const system = cluster.client(undefined, 'SYS');
  const groups = [
    [system, 'META.LEADER.STEPDOWN', 'DOMAIN.LEADER_ELECTED', () => cluster.metaLeader()],
    [client, 'STREAM.LEADER.STEPDOWN.S0', 'STREAM.LEADER_ELECTED.S0', () => cluster.leaderOf('S0')],
    [
      client,
      'CONSUMER.LEADER.STEPDOWN.S0.C',
      'CONSUMER.LEADER_ELECTED.S0.C',
      () => cluster.leaderOf('S0', 'C'),
    ],
  ] as const;
  for (const [asking, subject, advisory, leader] of groups) {
    const told = asking.collect(`$JS.EVENT.ADVISORY.${advisory}`);
    const refusal = (placement: object) => errorOf(asking, subject, { placement });
    const { name } = await leader();
    assert.equal(
      await refusal({ preferred: name }),
      `10005 preferred server "${name}" is already leader`,
    );
    assert.equal(await refusal({ preferred: 'n9' }), '10005 preferred server "n9" not known');
    assert.equal(await refusal({ cluster: 'other' }), '10005 no replacement peer connected');
    for (let round = 0; round < 4; round++) {
      const next = cluster.others(await leader())[round % 2]!.name;
      await asking.api(subject, { placement: round < 2 ? { preferred: next } : { tags: [next] } });
      await cluster.sleep(300);
      assert.equal((await leader()).name, next);
    }
    assert.equal(told.length, 4);
  }
});

test('lame duck mode hands over all leaders before a client is closed', async () => {
  const { cluster } = await started(4);
  const duck = await cluster.leaderOf('S0');
  const client = await cluster.connect(duck);
  duck.program!.server.enterLameDuck();
  await cluster.sleep(500);
  assert.ok([...clusterOf(duck.jetstream)!.groups.all.values()].every(({ leads }) => !leads));
  for (let at = 0; at < 4; at++) await client.store(`S${at}`);
  const pinned = { name: 'NEW', placement: { tags: [duck.name] } };
  assert.match(await errorOf(client, 'STREAM.CREATE.NEW', pinned), /^10005 .*peer offline/);
});

test('a server that was restarted gets its share of leaders, and a step-down is not undone', async () => {
  const { cluster, client, led } = await started(6);
  await cluster.node('n3').stop();
  await cluster.node('n3').start();
  await cluster.sleep(10_000);
  assert.equal((await led('streams'))[2], 0);
  await cluster.sleep(40_000);
  for (const kind of ['streams', 'consumers'] as const)
    assert.ok([2, 3].includes((await led(kind))[2]!), kind);
  for (let at = 0; at < 6; at++)
    await client.tryApi(`STREAM.LEADER.STEPDOWN.S${at}`, { placement: { preferred: 'n1' } });
  await cluster.sleep(60_000);
  assert.deepEqual(await led('streams'), [6, 0, 0]);
});

test('a server that comes back with a wrong clock gets leaders only when its clock is right', async () => {
  const { cluster, led } = await started(6);
  const n3 = cluster.node('n3');
  await n3.stop();
  n3.clockOffsetMs = 7_200_000;
  await n3.start();
  await cluster.sleep(20_000);
  const terms = () =>
    [...clusterOf(n3.jetstream)!.groups.all.values()].map(({ core }) => core.term);
  const before = terms();
  await cluster.sleep(60_000);
  assert.deepEqual([terms(), (await led('streams'))[2]], [before, 0]);
  n3.clockOffsetMs = 0;
  await cluster.sleep(30_000);
  assert.ok([2, 3].includes((await led('streams'))[2]!));
});

test('streams are created at once while a clock is wrong, and that server soon leads none of them', async () => {
  const { cluster, client, led } = await started(0);
  cluster.node('n3').clockOffsetMs = 7_200_000;
  await cluster.sleep(15_000);
  for (let at = 0; at < 9; at++) {
    const beganMs = cluster.time.nowMs();
    await client.api(`STREAM.CREATE.S${at}`, { name: `S${at}`, num_replicas: 3 });
    assert.ok(cluster.time.nowMs() - beganMs < 1000);
  }
  await cluster.sleep(11_000);
  assert.equal((await led('streams'))[2], 0);
});

test('health follows the meta group and each group of the server', async () => {
  const { cluster, client } = await started(0);
  await filled(client, { name: 'S', num_replicas: 2, placement: { tags: ['odd'] } });
  const health = async (name: string, options = {}) =>
    (await monitor(cluster, cluster.node(name), 'HEALTHZ', options)).error;
  assert.equal(await health('n1', { account: 'A', stream: 'S', consumer: 'C' }), undefined);
  assert.equal(
    await health('n2', { account: 'A', stream: 'S' }),
    'JetStream stream "S" not found on account "A"',
  );
  await cluster.node('n3').kill();
  await cluster.sleep(25_000);
  assert.equal(await health('n1'), "JetStream stream 'A > S' is not current: group node unhealthy");
  assert.equal(await health('n1', { 'js-meta-only': true }), undefined);
  assert.equal(await health('n2'), undefined);
  await cluster.node('n2').kill();
  await cluster.sleep(25_000);
  assert.equal(await health('n1'), 'JetStream has not established contact with a meta leader');
  const mayPass = async (): Promise<boolean[]> => {
    const { errors } = await cluster.time.drive(
      serverFacts(cluster.node('n1').program!['context']),
    );
    return errors.map((one) => one.mayPass);
  };
  assert.deepEqual(await mayPass(), [true]);
  const { faults } = clusterOf(cluster.node('n1').jetstream)!.meta.group;
  faults.error = 'an entry cannot be applied';
  assert.deepEqual(await mayPass(), [false]);
  faults.error = undefined;
  await cluster.startAll();
  await cluster.until('health', async () => (await health('n1')) === undefined);
});

test('what is no STATSZ or no report changes nothing, and the table of servers has a limit', async () => {
  const { cluster, client } = await started(1);
  const system = cluster.client(undefined, 'SYS');
  const { meta, peers } = clusterOf(cluster.node('n1').jetstream)!;
  const before = meta.group.applied;
  const report = { account: 'A', stream: 'S0', term: 9 };
  const bodies = [
    '',
    'null',
    '[1]',
    { server: 1 },
    { ...report, id: 'old' },
    { ...report, more: 1 },
    { ...report, members: 1 },
  ];
  for (const body of bodies) {
    system.publish('$SYS.SERVER.X.STATSZ', body);
    system.publish('$SYS.JSC.STREAM.ASSIGNMENT.RECONCILE', body);
  }
  await cluster.sleep(500);
  assert.equal(meta.group.applied, before);
  for (let at = 0; at <= peersMax; at++)
    system.publish(`$JSC.R.${peers.table.self}.STATSZ`, { server: { name: `x${at}`, id: 'X' } });
  await client.store('S0');
  await system.flush();
  assert.deepEqual(
    ['x0', 'x9', 'n2'].map((name) => peers.table.nameOf(nameHash(name))),
    ['', 'x9', 'n2'],
  );
});
