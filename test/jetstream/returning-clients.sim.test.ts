/** A watch or an ordered consumer whose connection breaks while its server goes on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Json, Received } from '../replication/harness/js-client.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { OrderedReader } from '../replication/reads/ordered-reader.ts';
import { addConsumer } from '../replication/steps/peers-world.ts';

const watch = { ack_policy: 'none', flow_control: true, idle_heartbeat: 30e9, max_deliver: 1 };
const kindsOf = (got: Received[]): string[] =>
  got.map(({ header }) => header.slice(9, 12) || 'message');

async function start(replicas: number, more: Json = {}) {
  const cluster = await (replicas > 1 ? SimJsCluster.start() : SimJsCluster.alone());
  const client = cluster.client();
  await client.api('STREAM.CREATE.S', {
    name: 'S',
    subjects: ['S.*'],
    num_replicas: replicas,
    ...more,
  });
  await client.store('S.a');
  return { cluster, client };
}

for (const replicas of [1, 3]) {
  for (const mode of ['push', 'pull'] as const) {
    for (const how of ['closes', 'stays open']) {
      test(`a ${mode} reader with ${replicas} replicas gets the last change that was lost with a connection that ${how}`, async () => {
        const { cluster, client } = await start(replicas);
        const options = { stream: 'S', id: 'R', mode };
        const one = await OrderedReader.start(cluster, cluster.nodes[0]!, options);
        await cluster.sleep(100);
        one.goDeaf();
        await client.store('S.a');
        await cluster.sleep(100);
        assert.deepEqual(one.sequences, [1]);
        await one.reconnect(cluster.nodes.at(-1)!, how === 'closes');
        await cluster.sleep(500);
        assert.deepEqual(one.sequences, [1, 2]);
        for (let i = 0; i < 3; i++) await client.store('S.a');
        await cluster.sleep(100);
        assert.deepEqual([one.sequences, one.restarts], [[1, 2, 3, 4, 5], 1]);
      });
    }
  }
}

/** Resolves with a server of another cluster, which shares its JetStream. */
async function formWithGateway(cluster: SimJsCluster): Promise<SimJsNode> {
  const [near, far] = [cluster.nodes.slice(0, 2), cluster.nodes.slice(2)];
  const urls = (nodes: SimJsNode[], port: number): string =>
    JSON.stringify(nodes.map(({ address }) => `nats://${address}:${port}`));
  const all = `{ name: C, urls: ${urls(near, 7222)} }, { name: D, urls: ${urls(far, 7222)} }`;
  for (const node of cluster.nodes) {
    const [name, own] = near.includes(node) ? ['C', near] : ['D', far];
    node.config = node.config
      .replace('name: C', `name: ${name}`)
      .replace(/routes: .*/, `routes: ${urls(own, 6222)}`);
    node.config += `gateway { name: ${name}, listen: "${node.address}:7222", gateways: [${all}] }`;
  }
  await cluster.startAll();
  await cluster.metaLeader();
  return far[0]!;
}

for (const mode of ['push', 'pull'] as const) {
  for (const [place, how] of [
    ['a server without a replica', 'stays open'],
    ['another cluster', 'stays open'],
    ['another cluster', 'closes'],
  ] as const) {
    test(`a ${mode} reader gets the last change if its client returns to ${place}, and the old connection ${how}`, async () => {
      const cluster = new SimJsCluster({ servers: 4 });
      const far = place === 'another cluster' ? await formWithGateway(cluster) : undefined;
      if (far === undefined) await cluster.form();
      const client = cluster.client();
      const config = { name: 'S', subjects: ['S.*'], placement: { cluster: 'C' } };
      const create = async () => (await client.tryApi('STREAM.CREATE.S', config))?.cluster?.leader;
      const host = cluster.node(await cluster.until('a stream', create));
      const node = far ?? cluster.others(host)[0]!;
      await cluster.sleep(100);
      await client.store('S.a');
      const one = await OrderedReader.start(cluster, node, { stream: 'S', id: 'R', mode });
      await cluster.sleep(1500);
      one.goDeaf();
      await client.store('S.a');
      await cluster.sleep(100);
      assert.deepEqual([one.sequences, one.restarts], [[1], 0]);
      await one.reconnect(node, how === 'closes');
      await cluster.sleep(1500);
      assert.deepEqual([one.sequences, one.restarts], [[1, 2], 1]);
    });
  }
}

for (const replicas of [1, 3]) {
  for (const mode of ['push', 'pull'] as const) {
    for (const isLost of [false, true]) {
      const outcome = isLost ? 'after a loss' : 'and keeps its consumer if nothing was lost';
      test(`a ${mode} reader from a time with ${replicas} replicas goes on at the limit of consumers, ${outcome}`, async () => {
        const { cluster, client } = await start(replicas, { max_consumers: 1 });
        await cluster.sleep(1000);
        const opt_start_time = (await client.api('STREAM.INFO.S')).ts;
        const config = { deliver_policy: 'by_start_time', opt_start_time };
        const options = { stream: 'S', id: 'R', mode, config };
        const one = await OrderedReader.start(cluster, cluster.nodes[0]!, options);
        // The first round loses the first message, and the second a later one.
        for (const node of [cluster.nodes.at(-1)!, cluster.nodes[0]!]) {
          if (isLost) one.goDeaf();
          await client.store('S.a');
          await cluster.sleep(100);
          await one.reconnect(node);
          await cluster.sleep(1500);
        }
        assert.deepEqual([one.sequences, one.restarts > 0], [[2, 3], isLost]);
      });
    }
  }

  test(`consumers that only look ordered get nothing twice with ${replicas} replicas`, async () => {
    const { cluster, client } = await start(replicas);
    const plain = { ack_policy: 'none', inactive_threshold: 60e9, num_replicas: 1 };
    await addConsumer(client, 'S', { ...plain, name: 'cache_1', mem_storage: true });
    await addConsumer(client, 'S', { ...plain, ...watch, name: 'door_1', deliver_subject: 'to.1' });
    const got: Received[][] = [];
    for (const node of [cluster.nodes[0]!, cluster.nodes.at(-1)!, cluster.nodes[0]!]) {
      const listener = cluster.client(node);
      got.push(listener.collect('to.1'), listener.collect('in'));
      listener.publish(
        '$JS.API.CONSUMER.MSG.NEXT.S.cache_1',
        { batch: 9, expires: 30e9 },
        {},
        'in',
      );
      await cluster.sleep(2000);
      listener.close();
      await cluster.sleep(100);
    }
    assert.deepEqual(got.map(kindsOf), [['message'], ['message'], ['100'], [], ['100'], []]);
  });
}

for (const hasEnded of [false, true]) {
  test(`a pull request that ${hasEnded ? 'has ended unheard gets a status' : 'still waits goes on'} if its client subscribes again and does not repeat it`, async () => {
    const { cluster, client } = await start(1);
    const config = { name: 'R', ack_policy: 'none', mem_storage: true, num_replicas: 1 };
    await addConsumer(client, 'S', config);
    const unsubscribe = client.subscribe('inbox', () => {});
    client.publish('$JS.API.CONSUMER.MSG.NEXT.S.R', { batch: 10, expires: 30e9 }, {}, 'inbox');
    await cluster.sleep(100);
    unsubscribe();
    if (hasEnded) await client.store('S.a');
    await cluster.sleep(100);
    const got = client.collect('inbox');
    await cluster.sleep(1100);
    await client.store('S.a');
    await cluster.sleep(100);
    assert.deepEqual(kindsOf(got), [hasEnded ? '408' : 'message']);
  });
}

test('a pull request that has got nothing, and is dropped while its client is away, gets a status', async () => {
  const { cluster, client } = await start(1);
  const config = { name: 'R', ack_policy: 'none', mem_storage: true, num_replicas: 1 };
  await addConsumer(client, 'S', { ...config, deliver_policy: 'new' });
  const unsubscribe = client.subscribe('inbox', () => {});
  client.publish('$JS.API.CONSUMER.MSG.NEXT.S.R', { batch: 1, expires: 30e9 }, {}, 'inbox');
  await cluster.sleep(100);
  unsubscribe();
  assert.equal((await client.api('CONSUMER.INFO.S.R')).num_waiting, 0);
  const got = client.collect('inbox');
  await cluster.sleep(1100);
  assert.deepEqual(kindsOf(got), ['408']);
});

test('a pull request that is repeated after a reconnect takes the place of the first', async () => {
  const { cluster, client } = await start(1);
  await addConsumer(client, 'S', {
    name: 'R',
    ack_policy: 'none',
    mem_storage: true,
    num_replicas: 1,
  });
  const pull = async (times: number) => {
    const listener = cluster.client();
    const got = listener.collect('in');
    for (let i = 0; i < times; i++)
      listener.publish('$JS.API.CONSUMER.MSG.NEXT.S.R', { batch: 1, expires: 30e9 }, {}, 'in');
    await cluster.sleep(100);
    return { listener, got };
  };
  (await pull(2)).listener.close();
  const { got } = await pull(1);
  for (let i = 0; i < 2; i++) await client.store('S.a');
  await cluster.sleep(100);
  assert.deepEqual(kindsOf(got), ['message']);
});

const keys = { filter_subject: '$KV.B.>', deliver_policy: 'last_per_subject', headers_only: true };
const history = { filter_subject: '$KV.B.>' };
const objects = { filter_subject: '$O.B.M.>', deliver_policy: 'last_per_subject' };
const replacement = { ...history, deliver_policy: 'by_start_sequence', opt_start_seq: 1 };

/** What a consumer with a name of JavaScript's gets at a reconnect. Only a client of the stream's own server can be sent a PING. */
async function afterReturn(config: Json, { isNear = false, stayMs = 1000, awayMs = 0 } = {}) {
  const cluster = await SimJsCluster.start();
  await cluster.client().api('STREAM.CREATE.B', { name: 'B', subjects: ['$KV.B.>', '$O.B.>'] });
  const leader = await cluster.leaderOf('B');
  const node = isNear ? leader : cluster.others(leader)[0]!;
  const first = await cluster.connect(node);
  for (const subject of ['$KV.B.a', '$O.B.M.a', '$O.B.C.a']) await first.store(subject, 'once');
  const serial = config.opt_start_seq ? 2 : 1;
  const [name, deliver_subject] = [`oc_${'A'.repeat(22)}_${serial}`, `to.${serial}`];
  first.collect(deliver_subject);
  await addConsumer(first, 'B', {
    ...watch,
    ...config,
    name,
    deliver_subject,
    inactive_threshold: 300e9,
  });
  await cluster.sleep(stayMs);
  first.close();
  await cluster.sleep(awayMs);
  const got = cluster.client(node).collect(deliver_subject);
  await cluster.sleep(500);
  assert.deepEqual([kindsOf(got), got[0]!.payload.length], [['100'], 0]);
  const [{ subject, reply }] = got as [Received];
  return subject !== deliver_subject && reply.split('.').at(-3) === '0' ? 'gap' : 'heartbeat';
}

for (const [kind, config] of Object.entries({ keys, history, objects, replacement })) {
  test(`what may be a list of JavaScript is shown a gap, and gets no message twice: ${kind}`, async () => {
    assert.equal(await afterReturn(config), 'gap');
  });
}

test('a list of JavaScript is taken for a watch after a PONG, or when its client has stayed', async () => {
  assert.equal(await afterReturn(history, { isNear: true, stayMs: 100 }), 'gap');
  assert.equal(await afterReturn(history, { isNear: true }), 'heartbeat');
  assert.equal(await afterReturn(history, { stayMs: 95_000 }), 'heartbeat');
  assert.equal(await afterReturn(history, { awayMs: 95_000 }), 'gap');
});

test('an ordinary watch of JavaScript and its read of an object get an ordinary heartbeat', async () => {
  assert.equal(await afterReturn({ ...keys, headers_only: false }), 'heartbeat');
  assert.equal(await afterReturn({ filter_subject: '$O.B.C.a' }), 'heartbeat');
});

test('at the limit of consumers, only one that was left after a reconnect makes room, and only for its like', async () => {
  const { cluster, client } = await start(1, { max_consumers: 1 });
  const create = async (name: string, more: Json) => {
    const config = { ...watch, deliver_subject: name, ...more };
    return (await client.tryApi(`CONSUMER.CREATE.S.${name}`, { stream_name: 'S', config })).error
      ?.err_code;
  };
  const next = { deliver_policy: 'by_start_sequence', opt_start_seq: 2 };
  const first = client.subscribe('A', () => {});
  await create('A', {});
  await cluster.sleep(100);
  first();
  assert.equal(await create('B', next), 10026);
  const second = client.subscribe('A', () => {});
  assert.equal(await create('B', next), 10026);
  second();
  assert.deepEqual([await create('B', {}), await create('B', next)], [10026, undefined]);
  assert.equal(await create('C', next), 10026);
});

test('a consumer that is not ordered may not have two starts', async () => {
  const { client } = await start(1);
  const starts = { opt_start_seq: 1, opt_start_time: '2020-01-01T00:00:00Z' };
  const config = { ack_policy: 'none', deliver_policy: 'by_start_sequence', ...starts };
  const response = await client.tryApi('CONSUMER.CREATE.S.R', { stream_name: 'S', config });
  assert.equal(response.error.err_code, 10094);
});

for (const [what, from, expected] of [
  [
    'an ordered consumer that has lost count',
    { deliver_policy: 'by_start_sequence', opt_start_seq: 2 },
    100,
  ],
  ['a consumer that only has such a name', {}, 1],
] as const) {
  test(`${what} asks for no message, and gets ${expected}`, async () => {
    const { cluster, client } = await start(3);
    for (let i = 0; i < 120; i++) await client.store('S.a');
    const config = { name: 'R_2', ack_policy: 'none', mem_storage: true, num_replicas: 1 };
    await addConsumer(client, 'S', { ...config, ...from });
    const got = client.collect('inbox');
    const pull = { batch: 0, max_bytes: 0, idle_heartbeat: 15e9, expires: 30e9 };
    client.publish('$JS.API.CONSUMER.MSG.NEXT.S.R_2', pull, {}, 'inbox');
    await cluster.sleep(1000);
    assert.equal(got.length, expected);
  });
}

test('a consumer that is not ordered repeats nothing for a client that comes back', async () => {
  const { cluster, client } = await start(1);
  const unsubscribe = client.subscribe('plain', () => {});
  await addConsumer(client, 'S', { name: 'R', ack_policy: 'none', deliver_subject: 'plain' });
  await cluster.sleep(100);
  unsubscribe();
  const got = client.collect('plain');
  await cluster.sleep(500);
  assert.deepEqual(got, []);
});
