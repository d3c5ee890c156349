/** Watchers and ordered consumers in a cluster: what they cost, what the API says of them, and how they outlast their server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { strandedMs } from '../../../src/jetstream/meta/peers/stranded-consumers.ts';
import { SimStream } from '../../../src/platform/sim/sim-stream.ts';
import { hostedOn } from '../../sim/replication/reader-simulation.ts';
import type { JsClient, Json } from '../harness/js-client.ts';
import { SimJsCluster, type SimJsClusterOptions } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { formWithHub } from '../harness/with-hub.ts';
import { addConsumer, errorOf, monitor, serversOf } from '../steps/peers-world.ts';
import { OrderedReader } from './ordered-reader.ts';

const reader = { ack_policy: 'none', inactive_threshold: 300e9 };
const ofStream = { name: 'S', subjects: ['S.*'], num_replicas: 3 };
const upTo = (last: number): number[] => Array.from({ length: last }, (_, i) => i + 1);

async function start(stream: Json = {}, options: SimJsClusterOptions = {}) {
  const cluster = await SimJsCluster.start({ seed, ...options });
  const info = await cluster.client().api('STREAM.CREATE.S', { ...ofStream, ...stream });
  const leader = await cluster.leaderOf('S');
  const members = serversOf(info).map((name) => cluster.node(name));
  const [follower = leader, other = leader] = members.filter((node) => node !== leader);
  const client = cluster.client(other);
  for (const _ of upTo(3)) await client.store('S.a');
  return { cluster, leader, follower, other, client, outside: cluster.others(...members) };
}

const add = (client: JsClient, name: string, more: Json = {}): Promise<Json> =>
  addConsumer(client, 'S', { name, ...reader, ...more });
const creation = (config: Json): Json => ({ stream_name: 'S', config: { ...reader, ...config } });
const savedPath = ({ jetstream }: SimJsNode): string =>
  `${jetstream!.storeDir}/${jetstream!.host.systemAccount.name}/readers.tnatsd`;
const watch = { deliver_subject: 'to', flow_control: true, idle_heartbeat: 5e9, max_deliver: 1 };
const metaIndex = (node: SimJsNode): number => clusterOf(node.jetstream)!.meta.group.core.lastIndex;

test('a thousand readers add no meta entry and no file', async () => {
  const { cluster, client, leader } = await start();
  await cluster.sleep(1000);
  const before = metaIndex(leader);
  for (const i of upTo(1000)) await add(client, `R${i}`);
  for (const { jetstream } of cluster.nodes) {
    const { host, storeDir } = jetstream!;
    const listing = host.disk.readdir(`${storeDir}/A/streams/S/obs`).catch(() => []);
    assert.deepEqual(await cluster.time.drive(listing), []);
  }
  for (const i of upTo(1000)) await client.api(`CONSUMER.DELETE.S.R${i}`);
  assert.equal(metaIndex(leader), before);
});

test("a reader runs on its client's server, and has all that was acknowledged", async () => {
  const { cluster, leader, follower, outside } = await start({}, { servers: 4 });
  const writer = cluster.client(leader);
  for (const [i, node] of [leader, follower, outside[0]!].entries()) {
    const client = await cluster.connect(node);
    for (const round of upTo(10)) {
      const last = await writer.store('S.a');
      const info = await add(client, `R${i}-${round}`);
      assert.equal(info.num_pending, last);
      assert.equal(info.cluster.leader, (i === 2 ? leader : node).name);
      assert.equal((await client.fetch('S', info.name)).length, 1);
    }
  }
});

test('the API, advisories and monitoring know a reader on every server', async () => {
  const { cluster, client, other } = await start({}, { servers: 4 });
  const advisories = client.collect('$JS.EVENT.ADVISORY.CONSUMER.>');
  for (const node of cluster.nodes) {
    const asker = cluster.client(node);
    const { name, config } = await client.api('CONSUMER.CREATE.S', creation({}));
    assert.equal(config.name, undefined);
    assert.equal((await asker.api(`CONSUMER.INFO.S.${name}`)).num_pending, 3);
    assert.deepEqual((await asker.api('CONSUMER.NAMES.S')).consumers, [name]);
    assert.equal((await asker.api('CONSUMER.LIST.S')).consumers[0].num_pending, 3);
    assert.equal((await asker.api('STREAM.INFO.S')).state.consumer_count, 1);
    assert.equal((await asker.api('STREAM.LIST')).streams[0].state.consumer_count, 1);
    assert.equal((await asker.api('INFO')).consumers, 1);
    assert.equal((await monitor(cluster, other, 'JSZ')).consumers, 1);
    await asker.api(`CONSUMER.DELETE.S.${name}`);
    assert.equal(await errorOf(asker, `CONSUMER.INFO.S.${name}`), '10014 consumer not found');
    assert.deepEqual((await asker.api('CONSUMER.NAMES.S')).consumers, []);
    await cluster.sleep(50);
    assert.deepEqual(
      advisories.splice(0).map(({ subject }) => subject.split('.').slice(4).join()),
      [`CREATED,S,${name}`, `DELETED,S,${name}`],
    );
  }
});

test('a reader is created and read through an imported API', async () => {
  const accounts = `accounts {
    A { jetstream: enabled, users: [{ user: a, password: a }],
      exports: [{ service: "$JS.API.>", response_type: stream }] }
    B { users: [{ user: b, password: b }],
      imports: [{ service: { account: A, subject: "$JS.API.>" }, to: "FROM.A.>" }] }
    SYS { users: [{ user: sys, password: sys }] }
  }
  system_account: SYS`;
  const { cluster, follower } = await start({}, { accounts });
  const guest = await cluster.connect(follower, 'B');
  const { name } = await guest.ask('FROM.A.CONSUMER.CREATE.S', creation({}));
  assert.deepEqual(cluster.nodes.flatMap(hostedOn), [name]);
  const got = guest.collect('inbox');
  guest.publish(`FROM.A.CONSUMER.MSG.NEXT.S.${name}`, { batch: 3 }, {}, 'inbox');
  await cluster.sleep(100);
  assert.equal(got.filter(({ subject }) => subject === 'S.a').length, 3);
  assert.equal((await guest.ask(`FROM.A.CONSUMER.DELETE.S.${name}`)).success, true);
});

test('a changed and paused reader stays so after a crash', async () => {
  const { cluster, client, follower } = await start();
  await add(cluster.client(follower), 'R');
  await add(client, 'R', { description: 'changed' });
  await client.api('CONSUMER.PAUSE.S.R', { pause_until: '2200-01-01T00:00:00Z' });
  await cluster.sleep(50);
  await follower.kill();
  await cluster.sleep(50);
  const { config, paused } = await client.api('CONSUMER.INFO.S.R');
  assert.deepEqual([config.description, paused], ['changed', true]);
});

test("an info request gets a response if it arrives before the crash of the reader's server is noticed", async () => {
  const { cluster, follower, client } = await start();
  await add(await cluster.connect(follower), 'R');
  await cluster.sleep(500);
  cluster.partition(follower);
  const responses = client.collect('info');
  client.publish('$JS.API.CONSUMER.INFO.S.R', '', {}, 'info');
  await cluster.sleep(100);
  cluster.cut(follower);
  await follower.kill();
  await cluster.sleep(2000);
  assert.deepEqual(
    responses.map(({ payload }) => JSON.parse(`${payload}`).name),
    ['R'],
  );
});

test('a name stays unique, also in a race with a durable consumer', async () => {
  const { cluster } = await start();
  const clients = await Promise.all(cluster.nodes.map((node) => cluster.connect(node)));
  const created = await Promise.all(clients.map((client) => add(client, 'R')));
  assert.equal(new Set(created.map((info) => info.created)).size, 1);
  assert.deepEqual(cluster.nodes.flatMap(hostedOn), ['R']);
  const durable = (name: string) => creation({ durable_name: name, ack_policy: 'explicit' });
  const refusal = await errorOf(clients[0]!, 'CONSUMER.CREATE.S.R', durable('R'));
  assert.equal(refusal, '10012 ack policy can not be updated');
  const promotion = await errorOf(
    clients[0]!,
    'CONSUMER.CREATE.S.R',
    creation({ num_replicas: 3 }),
  );
  assert.match(promotion, /delete it and create it again/);

  for (const i of upTo(9)) {
    await Promise.all([
      clients[i % 3]!.tryApi(`CONSUMER.CREATE.S.N${i}`, creation({})),
      clients[Math.floor(i / 3) % 3]!.tryApi(`CONSUMER.CREATE.S.N${i}`, durable(`N${i}`)),
    ]);
  }
  await cluster.sleep(3000);
  const { consumers } = await clients[0]!.api('CONSUMER.LIST.S');
  const readers = consumers.filter(({ config }: Json) => !config.durable_name);
  assert.equal(consumers.length, 10);
  assert.deepEqual(
    cluster.nodes.flatMap(hostedOn).sort(),
    readers.map(({ name }: Json) => name),
  );
});

test('readers and other consumers share max_consumers', async () => {
  const { cluster, client } = await start({ max_consumers: 4 });
  await addConsumer(client, 'S', { durable_name: 'D' });
  const tries = upTo(9).map((i) =>
    cluster.client(cluster.nodes[i % 3]).tryApi(`CONSUMER.CREATE.S.R${i}`, creation({})),
  );
  const codes = (await Promise.all(tries)).map(({ error }) => error?.err_code ?? 0);
  assert.deepEqual(codes.sort(), [0, 0, 0, ...upTo(6).map(() => 10026)]);
  const more = creation({ durable_name: 'E' });
  assert.match(await errorOf(client, 'CONSUMER.CREATE.S.E', more), /^10026/);
});

test('the default limit of consumers does not count readers, unless somebody has set it', async () => {
  const limits = 'limits { default_max_consumers: 1000 }';
  const starts = [
    SimJsCluster.start(),
    SimJsCluster.alone(),
    SimJsCluster.alone({ jetstream: limits }),
  ];
  const codes: number[] = [];
  for (const cluster of await Promise.all(starts)) {
    const client = cluster.client();
    await client.api('STREAM.CREATE.S', { name: 'S', storage: 'memory' });
    for (const i of upTo(1000)) await add(client, `R${i}`);
    for (const config of [{}, { durable_name: 'X' }]) {
      const name = config.durable_name ?? 'R';
      const { error } = await client.tryApi(`CONSUMER.CREATE.S.${name}`, creation(config));
      codes.push(error?.err_code ?? 0);
    }
  }
  assert.deepEqual(codes, [0, 0, 0, 0, 10026, 10026]);
});

test('only a watch that lasts is saved, and only until it is deleted', async () => {
  const { cluster, follower } = await start();
  const client = await cluster.connect(follower);
  const saved = () =>
    cluster.time.drive(follower.disk.readFile(savedPath(follower)).then(String, () => ''));
  for (const i of upTo(40)) {
    const unsubscribe = client.subscribe(`to.${i}`, () => {});
    await add(client, `L${i}`, { ...watch, deliver_subject: `to.${i}` });
    await cluster.sleep(100);
    unsubscribe();
  }
  assert.equal(await saved(), '');
  client.collect('to');
  await add(client, 'lasting', watch);
  await cluster.sleep(2500);
  assert.match(await saved(), /lasting/);
  await client.api('CONSUMER.DELETE.S.lasting');
  await cluster.sleep(1500);
  assert.match(await saved(), /"readers":\[\]/);
});

test("a watch on its client's server waits for no other server to hear of it, and the client still finds it", async (t) => {
  const { cluster, follower, other } = await start();
  for (const node of [follower, other]) {
    const client = await cluster.connect(node);
    const ask = t.mock.method(clusterOf(node.jetstream)!.readers.questions, 'ask');
    client.collect('to');
    for (const i of upTo(20)) {
      await add(client, `R${i}`, watch);
      assert.equal((await client.api(`CONSUMER.INFO.S.R${i}`)).cluster.leader, node.name);
      assert.equal((await client.api('STREAM.INFO.S')).state.consumer_count, 1);
      await client.api(`CONSUMER.DELETE.S.R${i}`);
      assert.equal(await errorOf(client, `CONSUMER.INFO.S.R${i}`), '10014 consumer not found');
    }
    const kinds = ask.mock.calls.map((call) => call.arguments[1].kind);
    assert.deepEqual(kinds, Array(20).fill('claim'));
  }
});

test('the other servers hear only the claim, the entry and the removal of a short watch', async (t) => {
  const { cluster, follower } = await start();
  const client = await cluster.connect(follower);
  const got = client.collect('to');
  const use = async (name: string): Promise<void> => {
    await add(client, name, watch);
    assert.equal(got.splice(0).length, 3, 'its first messages come with the response');
    await client.api(`CONSUMER.INFO.S.${name}`);
    await client.api(`CONSUMER.DELETE.S.${name}`);
  };
  await use('first');
  await cluster.sleep(100);
  let sent = '';
  const { write } = SimStream.prototype;
  t.mock.method(
    SimStream.prototype,
    'write',
    function (this: SimStream, buffer: Buffer, from: number, to: number) {
      if (cluster.nodes.filter(({ address }) => this.id.includes(`${address}:`)).length === 2)
        sent += buffer.latin1Slice(from, to);
      return write.call(this, buffer, from, to);
    },
  );
  await use('short');
  await cluster.sleep(100);
  assert.doesNotMatch(sent, /CONSUMER\.(CREATE|INFO|DELETE|RESET)/);
  const records = sent.match(/"(claim|entry|position|removed)"/g);
  assert.equal(records?.join().replaceAll('"', ''), 'claim,entry,entry,removed,removed');
});

test('a watch can be reset from its own server at once, and from others after some milliseconds', async () => {
  const { cluster, client, follower } = await start();
  const own = await cluster.connect(follower);
  await add(own, 'R', watch);
  assert.equal((await own.api('CONSUMER.RESET.S.R')).name, 'R');
  await cluster.sleep(15);
  assert.equal((await client.api('CONSUMER.RESET.S.R')).name, 'R');
  const refusal = await client.request('$JS.API.CONSUMER.MSG.NEXT.S.R');
  assert.match(refusal!.header, /409 Consumer is push based/);
});

test('a follower that has another configuration of the stream leaves the reader to the leader', async () => {
  const { client, leader, other } = await start();
  const { config } = clusterOf(other.jetstream)!.meta.applied.stream('A', 'S')!;
  config.consumer_limits.inactive_threshold = 1_000_000_000n;
  for (const inactive_threshold of [0, 300e9]) {
    const info = await add(client, `R${inactive_threshold}`, { inactive_threshold });
    assert.equal(info.cluster.leader, leader.name);
    assert.equal(info.config.inactive_threshold, inactive_threshold || 5e9);
  }
});

for (const [how, withinMs] of [
  ['kill', 500],
  ['pause', 11_000],
] as const) {
  test(`a name that a follower has claimed is free again after a ${how} of that server`, async () => {
    const { cluster, client, leader, follower } = await start({ max_consumers: 1 });
    const lost = await cluster.connect(follower);
    cluster.block(leader, follower);
    lost.publish('$JS.API.CONSUMER.CREATE.S.R', creation({}), {}, 'nowhere');
    await cluster.sleep(50);
    assert.match(await errorOf(client, 'CONSUMER.CREATE.S.other', creation({})), /^10026/);
    cluster.heal();
    await follower[how]();
    await cluster.sleep(withinMs);
    assert.equal((await add(client, 'R')).num_pending, 3);
  });
}

test('a reader is used through the name of its domain, also from a hub', async () => {
  const cluster = new SimJsCluster({ seed });
  const [hub] = await formWithHub(cluster, { servers: 1, domain: 'edge' });
  const members = cluster.others(hub!);
  const admin = cluster.client(members[0]);
  await admin.api('STREAM.CREATE.S', ofStream);
  await admin.store('S.a');
  for (const node of [...members, hub!]) {
    const client = await cluster.connect(node);
    const api = (verb: string, body?: Json) => client.ask(`$JS.edge.API.CONSUMER.${verb}`, body);
    const got = client.collect('to');
    const info = await api('CREATE.S.R', creation(watch));
    assert.deepEqual(members.flatMap(hostedOn), ['R']);
    if (node !== hub) assert.equal(info.cluster.leader, node.name);
    await cluster.sleep(50);
    assert.equal(got.length, 1);
    assert.deepEqual((await api('NAMES.S')).consumers, ['R']);
    assert.equal((await api('INFO.S.R')).delivered.stream_seq, 1);
    assert.equal((await api('DELETE.S.R')).success, true);
    assert.deepEqual(members.flatMap(hostedOn), []);
    assert.equal(await client.ask('$JS.other.API.CONSUMER.CREATE.S.R', creation({})), undefined);
    client.close();
    await cluster.sleep(50);
  }
});

test('permissions and accounts decide who may create, inspect and delete a reader', async () => {
  const accounts = `accounts {
    A { jetstream: enabled, users: [{ user: a, password: a }
      { user: narrow, password: narrow, permissions: { publish: "$JS.API.CONSUMER.CREATE.S.*.S.b" } }] }
    B { jetstream: enabled, users: [{ user: b, password: b }] }
    SYS { users: [{ user: sys, password: sys }] }
  }
  system_account: SYS`;
  const { cluster, client, leader, follower } = await start({}, { accounts });
  await client.store('S.b');
  for (const node of [leader, follower]) {
    const narrow = cluster.client(node, 'narrow');
    const create = (filter: string, filter_subject: string) =>
      narrow.tryApi(`CONSUMER.CREATE.S.R.${filter}`, creation({ filter_subject }));
    assert.equal(await create('S.a', 'S.a'), undefined);
    assert.equal((await create('S.b', 'S.a')).error.err_code, 10131);
    assert.deepEqual(cluster.nodes.flatMap(hostedOn), []);
    assert.equal((await create('S.b', 'S.b')).num_pending, 1);
    for (const subject of ['CONSUMER.INFO.S.R', 'CONSUMER.DELETE.S.R']) {
      assert.equal(await narrow.tryApi(subject), undefined);
      assert.equal(await errorOf(cluster.client(node, 'B'), subject), '10059 stream not found');
    }
    assert.deepEqual(hostedOn(node), ['R']);
    await client.api('CONSUMER.DELETE.S.R');
  }
});

test('a reader on another server hears the responses to its flow control', async () => {
  const { cluster, client, outside } = await start({}, { servers: 4 });
  for (const _ of upTo(8)) await client.store('S.a', Buffer.alloc(900_000));
  const one = await OrderedReader.start(cluster, outside[0]!, {
    stream: 'S',
    id: 'R',
    mode: 'push',
  });
  await cluster.sleep(500);
  assert.deepEqual(one.sequences, upTo(11));
});

test('readers work while the meta group has no leader', async () => {
  const { cluster, leader, follower, other, outside } = await start({}, { servers: 5 });
  await Promise.all([other, ...outside].map((node) => node.kill()));
  await cluster.sleep(25_000);
  const client = cluster.client(follower);
  assert.match(await errorOf(client, 'INFO'), /^10008/);
  await add(client, 'R');
  assert.equal((await client.fetch('S', 'R', 3)).length, 3);
  const asker = cluster.client(leader);
  assert.equal((await asker.api('CONSUMER.INFO.S.R')).delivered.stream_seq, 3);
  await asker.api('CONSUMER.DELETE.S.R');
});

test('other consumers keep their assignments, and readers end when their stream needs them', async () => {
  const { cluster, client, leader } = await start();
  const assigned = () => [...clusterOf(leader.jetstream)!.meta.applied.consumers('A', 'S')];
  await add(client, 'R');
  await add(client, 'acks', { ack_policy: 'all' });
  await add(client, 'replicas', { num_replicas: 3 });
  assert.equal(assigned().length, 2);
  for (const { name } of assigned()) await client.api(`CONSUMER.DELETE.S.${name}`);
  await client.api('STREAM.UPDATE.S', { ...ofStream, retention: 'interest' });
  await cluster.sleep(1000);
  await add(client, 'interest');
  assert.deepEqual((await client.api('CONSUMER.NAMES.S')).consumers, ['interest']);
  assert.deepEqual(cluster.nodes.flatMap(hostedOn), []);
});

test('a stream that is created again has none of the earlier readers', async () => {
  const { cluster, client, follower } = await start();
  await add(client, 'R');
  await follower.kill();
  await cluster.metaLeader();
  await client.api('STREAM.DELETE.S');
  await follower.start();
  await cluster.ready();
  await client.api('STREAM.CREATE.S', ofStream);
  assert.deepEqual((await client.api('CONSUMER.NAMES.S')).consumers, []);
  await cluster.sleep(5000);
  assert.ok(cluster.nodes.every(({ jetstream }) => clusterOf(jetstream)!.readers.isEmpty));
});

test('a creation during a change of leader gets a response, and makes one reader', async () => {
  const { cluster, client } = await start();
  for (const round of upTo(3)) {
    const stepped = client.api('STREAM.LEADER.STEPDOWN.S');
    const creations: Promise<Json>[] = [];
    for (const _ of upTo(30)) {
      creations.push(client.api('CONSUMER.CREATE.S', creation({})));
      await cluster.sleep(1);
    }
    await Promise.all([stepped, ...creations]);
    await cluster.leaderOf('S');
    assert.equal(cluster.nodes.flatMap(hostedOn).length, 30 * round);
  }
});

for (const mode of ['push', 'pull'] as const) {
  const options = { stream: 'S', id: 'R', mode };

  for (const how of ['kill', 'stop'] as const) {
    test(`a ${mode} reader goes on within a second after a ${how} of its server`, async () => {
      const { cluster, client, leader, outside } = await start({}, { servers: 4 });
      const one = await OrderedReader.start(cluster, outside[0]!, options);
      await cluster.sleep(500);
      await leader[how]();
      await cluster.sleep(500);
      await client.store('S.a');
      await cluster.sleep(500);
      assert.deepEqual(one.sequences, upTo(4));
      if (how === 'stop') assert.equal(one.restarts, 0);
    });
  }

  test(`a ${mode} reader gets what was lost with its client's server, though no other message follows`, async () => {
    const { cluster, client, other, outside } = await start({}, { servers: 4 });
    const one = await OrderedReader.start(cluster, outside[0]!, options);
    await cluster.sleep(500);
    outside[0]!.pause();
    await client.store('S.a');
    await cluster.sleep(500);
    await outside[0]!.kill();
    await cluster.sleep(50);
    await one.reconnect(other);
    await cluster.sleep(1000);
    assert.deepEqual(one.sequences, upTo(4));
  });

  for (const isDamaged of [false, true]) {
    test(`a ${mode} reader goes on after a restart of the whole cluster${isDamaged ? ', a minute later if its file is damaged' : ''}`, async () => {
      const { cluster, follower } = await start();
      const one = await OrderedReader.start(cluster, follower, options);
      const path = savedPath(follower);
      await Promise.all(cluster.nodes.map((node) => node.stop()));
      if (isDamaged) await cluster.time.drive(follower.disk.writeFile(path, '{\t"checksum":'));
      await cluster.form();
      await cluster.leaderOf('S');
      await one.reconnect(follower);
      await cluster.client().store('S.a');
      await cluster.sleep(isDamaged ? 61_000 : 3000);
      assert.deepEqual(one.sequences, upTo(4));
    });
  }

  test(`a ${mode} reader goes on from a file whose positions lack their last field`, async () => {
    const { cluster, follower } = await start();
    const one = await OrderedReader.start(cluster, follower, options);
    const path = savedPath(follower);
    await Promise.all(cluster.nodes.map((node) => node.stop()));
    const { readers } = JSON.parse(String(await cluster.time.drive(follower.disk.readFile(path))));
    assert.equal(readers[0].at(-1).length, 7);
    readers[0].at(-1).pop();
    await cluster.time.drive(follower.disk.writeFile(path, JSON.stringify({ readers })));
    await cluster.form();
    await cluster.leaderOf('S');
    await one.reconnect(follower);
    await cluster.client().store('S.a');
    await cluster.sleep(3000);
    assert.deepEqual(one.sequences, upTo(4));
  });

  for (const jetstream of ['', 'key: "a secret of the store"']) {
    test(`a ${mode} reader goes on after all servers lose power${jetstream && ', in an encrypted store'}`, async () => {
      const { cluster, client, follower } = await start({}, { jetstream });
      const one = await OrderedReader.start(cluster, follower, options);
      await cluster.sleep(2500);
      await client.store('S.a');
      await cluster.sleep(100);
      const file = (
        await cluster.time.drive(follower.disk.readFile(savedPath(follower)))
      ).toString();
      assert.equal(file.includes('inbox.R_1'), jetstream === '');
      for (const node of cluster.nodes) node.powerCut();
      await cluster.form();
      await cluster.leaderOf('S');
      await cluster.client().store('S.a');
      await one.reconnect(follower);
      await cluster.sleep(2000);
      assert.deepEqual(one.sequences, upTo(5));
    });
  }

  test(`a ${mode} reader of a stream with one replica goes on when its server is back`, async () => {
    const { cluster, leader, outside } = await start({ num_replicas: 1 });
    const one = await OrderedReader.start(cluster, outside[0]!, options);
    await cluster.sleep(500);
    await leader.kill();
    await cluster.sleep(40_000);
    const client = cluster.client(outside[0]);
    assert.equal(await errorOf(client, 'CONSUMER.INFO.S.R_1'), '10119 consumer is offline');
    await leader.start();
    await cluster.leaderOf('S');
    await cluster.sleep(2000);
    await client.store('S.a');
    await cluster.sleep(500);
    assert.deepEqual([one.sequences, one.silences], [upTo(4), 0]);
  });
}

test('a reader that is not ordered gets no message again that was delivered a while before a crash', async () => {
  const { cluster, client, leader, outside } = await start({}, { servers: 4 });
  const listener = cluster.client(outside[0]);
  const got = listener.collect('plain');
  await add(listener, 'R', { deliver_subject: 'plain' });
  await cluster.sleep(500);
  await leader.kill();
  await cluster.sleep(1000);
  await client.store('S.a');
  await cluster.sleep(100);
  assert.deepEqual(
    got.map(({ reply }) => reply.split('.').slice(-4, -2).join()),
    ['1,1', '2,2', '3,3', '4,4'],
  );
});

test('an ephemeral consumer with acknowledgements is not found after a crash, and a durable one is kept', async () => {
  const { cluster, client, other } = await start();
  const single = { num_replicas: 1, inactive_threshold: 300e9 };
  const hosts = new Map<string, string>();
  for (const i of upTo(12)) {
    for (const named of [{ name: `E${i}` }, { durable_name: `D${i}` }]) {
      const info = await addConsumer(client, 'S', { ...single, ...named });
      hosts.set(info.name, info.cluster.leader);
    }
  }
  const [lost, host] = [...hosts].find(([name, at]) => name[0] === 'E' && at !== other.name)!;
  await cluster.node(host).kill();
  await cluster.sleep(strandedMs + 2000);
  assert.equal(await errorOf(client, `CONSUMER.INFO.S.${lost}`), '10014 consumer not found');
  const kept = [...hosts].filter(([name, at]) => name[0] === 'D' || at !== host);
  assert.deepEqual(
    (await client.api('CONSUMER.NAMES.S')).consumers,
    kept.map(([name]) => name).sort(),
  );
});
