/** The API of a cluster: from any server, answered once. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { SimStream } from '../../../src/platform/sim/sim-stream.ts';
import { tieredConfig } from '../../conformance/jetstream/random/tiers.ts';
import type { JsClient } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { addConsumer, addStream, codeOf } from '../steps/meta-steps.ts';

test('three servers have a meta leader within two seconds', async () => {
  for (const seed of [1, 2, 3]) {
    const cluster = new SimJsCluster({ seed });
    await cluster.startAll();
    await cluster.until(
      'a leader',
      () => cluster.nodes.some((node) => clusterOf(node.jetstream)?.meta.leads),
      2000,
    );
  }
});

test('streams and consumers can be used from any server as soon as they are made', async () => {
  const cluster = await SimJsCluster.start();
  const clients = cluster.nodes.map((node) => cluster.client(node));
  const beganMs = cluster.time.nowMs();
  for (let round = 0; round < 12; round++) {
    const [maker, user] = [clients[round % 3]!, clients[(round + 1) % 3]!];
    const num_replicas = round % 2 === 0 ? 1 : 3;
    const made = await addStream(maker, 'S', {
      num_replicas,
      allow_direct: true,
      storage: round % 4 < 2 ? 'file' : 'memory',
    });
    assert.equal(made.did_create, true);
    assert.equal(await user.store('S', 'one'), 1);
    assert.equal(
      (await maker.request('$JS.API.DIRECT.GET.S', { seq: 1 }))?.payload.toString(),
      'one',
    );
    const consumer = await addConsumer(maker, 'S', 'C');
    assert.equal(consumer.cluster.replicas?.length ?? 0, num_replicas - 1);
    assert.equal((await user.fetch('S', 'C')).length, 1);
    await maker.api('STREAM.DELETE.S');
    assert.equal(await codeOf(user, 'STREAM.INFO.S'), 10059);
  }
  assert.ok(cluster.time.nowMs() - beganMs < 12_000, 'nobody has waited for an election timeout');
  for (const subject of ['DIRECT.GET.S', 'CONSUMER.MSG.NEXT.S.C']) {
    assert.match((await clients[0]!.request(`$JS.API.${subject}`))?.header ?? '', /^NATS\/1.0 503/);
  }
  assert.deepEqual(
    cluster.nodes.flatMap(({ log }) =>
      log.filter((line) => /^\[(ERR|WRN)\].*(JetStream|Raft|Stream)/.test(line)),
    ),
    [],
  );
});

test('each change is answered and advised once in the cluster', async () => {
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  const heard = client.collect('$JS.EVENT.ADVISORY.>');
  await cluster.sleep(100);
  await addStream(client, 'S');
  assert.equal((await addStream(client, 'S')).did_create, undefined);
  await client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 3, max_msgs: 5 });
  await addConsumer(client, 'S', 'C');
  assert.equal(
    (await addConsumer(client, 'S', 'C', { description: 'new' })).config.description,
    'new',
  );
  await client.api('CONSUMER.PAUSE.S.C', { pause_until: '2100-01-01T00:00:00Z' });
  assert.equal((await client.api('CONSUMER.INFO.S.C')).paused, true);
  await client.api('CONSUMER.DELETE.S.C');
  await client.api('STREAM.DELETE.S');
  await cluster.sleep(2000);
  const events = heard.map(({ subject }) => subject.split('.').slice(3, 5).join('.'));
  assert.equal(events.filter((event) => event === 'API').length, 9);
  assert.deepEqual(
    events.filter((event) => !/API|LEADER/.test(event)),
    [
      'STREAM.CREATED',
      'STREAM.UPDATED',
      'CONSUMER.CREATED',
      'CONSUMER.PAUSE',
      'CONSUMER.DELETED',
      'STREAM.DELETED',
    ],
  );
});

const limited = (limits: string): string => `accounts {
  A { jetstream { ${limits} }, users: [{ user: a, password: a }], exports: [{ service: "$JS.API.>", response_type: stream }] }
  B { users: [{ user: b, password: b }], imports: [{ service: { account: A, subject: "$JS.API.>" }, to: "of.a.>" }] }
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS`;

test('checks and limits count what other servers have, and what is only proposed', async () => {
  const cluster = await SimJsCluster.start({
    accounts: limited('max_streams: 3, max_consumers: 1, max_file: 10000'),
  });
  const client = cluster.client();
  const create = (name: string, subject: string) =>
    codeOf(client, `STREAM.CREATE.${name}`, { name, subjects: [subject] });
  await addStream(client, 'S');
  const streams = [
    create('T', 't'),
    create('U', 't'),
    create('T', 'u'),
    create('V', 'v'),
    create('W', 'w'),
  ];
  assert.deepEqual(await Promise.all(streams), [0, 10065, 10058, 0, 10027]);
  const consumers = ['C', 'D'].map((name) =>
    codeOf(client, `CONSUMER.CREATE.S.${name}`, {
      stream_name: 'S',
      config: { durable_name: name },
    }),
  );
  assert.deepEqual(await Promise.all(consumers), [0, 10026]);
  await client.store('S', 'x'.repeat(3000));
  await cluster.sleep(1000);
  const info = await client.api('INFO');
  assert.deepEqual([info.storage, info.streams, info.consumers], [3 * 3031, 3, 1]);
  assert.equal((await client.ask('t', 'x'.repeat(1000))).error.err_code, 10002);
  await client.api('STREAM.PURGE.S');
  await cluster.sleep(1000);
  await client.store('t', 'x'.repeat(1000));
});

test('a stream does not grow beyond the room of its servers', async () => {
  const client = (await SimJsCluster.start({ jetstream: 'max_file_store: 1000000' })).client();
  await addStream(client, 'S', { max_bytes: 1000 });
  const grow = (max_bytes: number) =>
    codeOf(client, 'STREAM.UPDATE.S', { name: 'S', num_replicas: 3, max_bytes });
  assert.deepEqual([await grow(2_000_000), await grow(900_000)], [10047, 0]);
});

test('an account without JetStream is told so, and can use the API that it imports', async () => {
  const cluster = await SimJsCluster.start({ accounts: limited(''), jetstream: 'domain: hub' });
  const other = cluster.client(undefined, 'B');
  assert.equal(await codeOf(other, 'INFO'), 10039);
  const headers = { 'Nats-Request-Info': '{"acc":"A"}' };
  assert.equal((await other.tryApi('INFO', '', { headers })).error.err_code, 10039);
  assert.equal(await codeOf(other, 'STREAM.INFO.S'), 10039);
  assert.equal(await codeOf(cluster.client(undefined, 'SYS'), 'INFO'), 10039);
  assert.equal(
    (await other.ask('of.a.STREAM.CREATE.S', { name: 'S', num_replicas: 3 })).did_create,
    true,
  );
  assert.equal((await cluster.client().ask('$JS.hub.API.STREAM.INFO.S')).domain, 'hub');
});

test('lists gather from all servers, and name what is offline', async () => {
  const cluster = await SimJsCluster.start();
  const leader = await cluster.metaLeader();
  const client = cluster.client(leader);
  const [gone] = cluster.others(leader);
  const missing: string[] = [];
  for (const name of ['T', 'U', 'V']) {
    if ((await addStream(client, name, { num_replicas: 1 })).cluster.leader === gone!.name)
      missing.push(name);
  }
  await addStream(client, 'S');
  for (const name of ['C', 'D', 'E']) await addConsumer(client, 'S', name, { num_replicas: 1 });
  assert.deepEqual((await client.api('STREAM.NAMES', { subject: 'U' })).streams, ['U']);
  assert.deepEqual((await client.api('CONSUMER.NAMES.S', { offset: 1 })).consumers, ['D', 'E']);
  assert.equal((await client.api('CONSUMER.LIST.S')).consumers.length, 3);
  await gone!.stop();
  const list = await client.api('STREAM.LIST');
  assert.deepEqual(
    [list.total, list.missing, list.streams[0].state.consumer_count],
    [4, missing, 3],
  );
  assert.equal(await codeOf(client, `STREAM.INFO.${missing[0]}`), 10118);
  await client.api(`STREAM.DELETE.${missing[0]}`);
});

test('without a meta leader changes are refused, and a stream that has a leader is still read', async () => {
  const cluster = await SimJsCluster.start();
  await addStream(cluster.client(), 'R');
  const last = cluster.node(
    (await addStream(cluster.client(), 'S', { num_replicas: 1 })).cluster.leader,
  );
  for (const node of cluster.others(last)) await node.kill();
  await cluster.sleep(25_000);
  const client = cluster.client(last);
  await client.store('S');
  assert.equal(await codeOf(client, 'STREAM.DELETE.S'), 10008);
  assert.equal(await codeOf(client, 'STREAM.MSG.GET.S', { seq: 1 }), 0);
  assert.equal(await codeOf(client, 'STREAM.PURGE.R'), 10008);
  assert.equal((await client.api('STREAM.INFO.R')).cluster.leader, undefined);
});

test('an unused consumer loses its assignment, and that of a mirror has none', async () => {
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  await addStream(client, 'M', { mirror: { name: 'S' } });
  await addStream(client, 'S');
  await client.api('CONSUMER.CREATE.S', { stream_name: 'S', config: {} });
  await client.store('S');
  await cluster.until(
    'the mirror',
    async () => (await client.api('STREAM.INFO.M')).state.messages === 1,
    3000,
  );
  assert.equal((await client.api('CONSUMER.NAMES.S')).total, 1);
  await cluster.sleep(8000);
  assert.equal((await client.api('CONSUMER.NAMES.S')).total, 0);
});

test('cluster_traffic: owner has the groups of an account talk in that account', async () => {
  const cluster = await SimJsCluster.start({ accounts: limited('cluster_traffic: owner') });
  const clients = [cluster.client(), cluster.client(undefined, 'SYS')];
  const { raft_group } = (await addStream(clients[0]!, 'S')).cluster;
  const hears = async (client: JsClient): Promise<boolean> => {
    const heard = client.collect(`$NRG.AE.${raft_group}`);
    await cluster.sleep(2000);
    await clients[0]!.store('S');
    return heard.length > 0;
  };
  assert.deepEqual(await Promise.all(clients.map(hears)), [true, false]);
  for (const node of cluster.nodes) {
    node.config = node.config.replace('owner', 'system');
    await node.reload();
  }
  await cluster.sleep(100);
  assert.deepEqual(await Promise.all(clients.map(hears)), [false, true]);
});

test('each tier has limits of its own, for one copy', async () => {
  const cluster = await SimJsCluster.start({ accounts: await tieredConfig('') });
  const client = cluster.client();
  await addStream(client, 'S');
  await addStream(client, 'T', { num_replicas: 1 });
  assert.equal(await codeOf(client, 'STREAM.CREATE.U', { name: 'U', num_replicas: 2 }), 10120);
  assert.equal(await codeOf(client, 'STREAM.UPDATE.T', { name: 'T', num_replicas: 3 }), 10027);
  for (const subject of ['S', 'T']) {
    await client.store(subject, 'x'.repeat(1500));
    await cluster.sleep(600);
    assert.equal((await client.ask(subject, 'x'.repeat(500))).error.err_code, 10002);
  }
  const { R1, R3 } = (await client.api('INFO')).tiers;
  assert.deepEqual([R1.storage, R3.storage], [1531, 3 * 1531]);
});

test('request_queue_limit bounds what a meta leader has proposed and not applied', async () => {
  const cluster = await SimJsCluster.start({ jetstream: 'request_queue_limit: 2' });
  const leader = await cluster.metaLeader();
  const client = cluster.client(leader);
  cluster.partition(leader);
  const codes = ['S', 'T', 'U'].map((name) => codeOf(client, `STREAM.CREATE.${name}`, { name }));
  await cluster.sleep(100);
  cluster.heal();
  assert.deepEqual(await Promise.all(codes), [0, 0, undefined]);
});

test('a create is answered when all servers know its subjects, or one has hung for a moment', async () => {
  const cluster = await SimJsCluster.start({ own: (index) => `server_tags: [n${index + 1}]` });
  const leader = await cluster.metaLeader();
  const client = cluster.client(leader);
  const tookMs = async (name: string): Promise<number> => {
    const beganMs = cluster.time.nowMs();
    await addStream(client, name, {
      num_replicas: 1,
      storage: 'memory',
      placement: { tags: [leader.name] },
    });
    return cluster.time.nowMs() - beganMs;
  };
  assert.ok(Math.max(...(await Promise.all(['S', 'T', 'U'].map(tookMs)))) < 100);
  cluster.others(leader)[0]!.pause();
  assert.equal(Math.floor((await tookMs('V')) / 100), 1);
});

test('after a failover, an info names the new leader only when it can be reached', async () => {
  const cluster = await SimJsCluster.start({ servers: 4 });
  await addStream(cluster.client(), 'S');
  const leader = await cluster.leaderOf('S');
  const { replicas } = (await cluster.client().api('STREAM.INFO.S')).cluster;
  const members = replicas.map(({ name }: { name: string }) => cluster.node(name));
  const [outsider] = cluster.others(leader, ...members);
  const client = await cluster.connect(outsider);
  // Subscriptions of the account now take longer than responses, which use the route of the system account.
  for (const member of members) {
    for (const { stream } of clusterOf(member.jetstream)!.host.routesOf('A')) {
      assert.ok(stream instanceof SimStream);
      stream.link = { ...stream.link, latencyMs: 50 };
    }
  }
  await leader.kill();
  const infos = client.collect('info');
  const ask = () => {
    client.publish('$JS.API.STREAM.INFO.S', '', {}, 'info');
    return infos.length > 0;
  };
  await cluster.until('an info', ask, 10_000, 1);
  assert.equal(await client.store('S', 'after'), 1);
});
