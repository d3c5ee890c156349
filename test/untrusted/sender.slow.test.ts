import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { createAccount } from '@nats-io/nkeys';
import { connect, headers, type Msg } from '@nats-io/transport-node';
import { parseSourceHeader } from '../../src/jetstream/sourcing/source-header.ts';
import { wireSubject } from '../../src/subject/tokens.ts';
import { startTestServer } from '../../src/testing.ts';
import { CalloutService } from '../auth/callout-service.ts';
import { startNode } from '../cluster/leaf-servers.ts';
import { Api, block } from '../http/api.ts';
import { eventually, until } from '../patience.ts';
import { mqttAs, natsAs, senderOf, senderSeen } from './clients.ts';
import { accounts, linkedPair, option } from './linked-servers.ts';

const start = (t: TestContext, more = option) => startNode(t, 'tnatsd', `${accounts}\n${more}`);

test('the server names the sender on the listed subjects', async (t) => {
  const { port } = await start(t);
  const [alice, bob, other] = [
    await natsAs(t, port, 'alice'),
    await natsAs(t, port, 'bob'),
    await natsAs(t, port, 'zoë 1%'),
  ];
  assert.equal(await senderSeen(alice, bob, 'chat.a'), 'A/alice');
  assert.equal(await senderSeen(alice, bob, 'news'), '');
  assert.equal(await senderSeen(other, bob, 'chat.service'), 'B/zo%C3%AB%201%25');
  assert.equal(await senderSeen(alice, other, 'chat.public'), 'A/alice');
  assert.equal(await senderSeen(alice, bob, 'chat.old', { arrivesAs: 'renamed' }), 'A/alice');
  assert.equal(await senderSeen(alice, bob, 'side', { arrivesAs: 'chat.side' }), '');
});

test('a token is never shown, and a wildcard at the start leaves out $ subjects', async (t) => {
  await using server = await startTestServer({
    authorization: { token: 'secret' },
    senderHeader: ['>', '$KV.>'],
  });
  const nc = await connect({ port: server.port, token: 'secret' });
  t.after(() => nc.close());
  assert.equal(await senderSeen(nc, nc, 'any'), '$G/');
  assert.equal(await senderSeen(nc, nc, '$KV.b.k'), '$G/');
  assert.equal(await senderSeen(nc, nc, '$OTHER.x'), '');
});

test('behind an auth callout, the sender is the name that the service gives, or nobody', async (t) => {
  const issuer = createAccount();
  const { port } = await startNode(
    t,
    'tnatsd',
    `sender_header: ["ok.>"]
     accounts { AUTH { users: [{ user: auth, password: p }] }, APP {} }
     authorization {
       auth_callout { issuer: ${issuer.getPublicKey()}, account: AUTH, auth_users: [auth] }
     }`,
  );
  const service = await CalloutService.start({ port, user: 'auth', pass: 'p' }, { issuer });
  t.after(() => service.close());
  const [named, nameless] = [await natsAs(t, port, 'admin'), await natsAs(t, port, 'nameless')];
  assert.equal(await senderSeen(named, nameless, 'ok.a'), 'APP/renamed');
  assert.equal(await senderSeen(nameless, named, 'ok.b'), 'APP/');
});

test('a stream stores the sender, also of a message as large as max_payload', async (t) => {
  const { port } = await start(t, `${option}, max_payload: 2000, jetstream { store_dir: "@DIR@" }`);
  const alice = await natsAs(t, port, 'alice');
  const manager = await jetstreamManager(alice);
  await manager.streams.add({ name: 'CHAT', subjects: ['chat.room'] });
  await jetstream(alice).publish('chat.room', new Uint8Array(2000));
  const consumer = await jetstream(alice).consumers.get('CHAT');
  assert.equal(senderOf((await consumer.next())!), 'A/alice');
});

test('MQTT clients are named too, and cannot forge a name or be told a forged one', async (t) => {
  const server = await start(
    t,
    `${option}, jetstream { store_dir: "@DIR@" }, mqtt { listen: "127.0.0.1:-1" }`,
  );
  const bob = await natsAs(t, server.port, 'bob');
  const watcher = await mqttAs(t, server.log(), 'bob');
  const seen: Record<string, unknown> = {};
  watcher.on(
    'message',
    (topic, _payload, { properties }) => (seen[topic] = { ...properties?.userProperties }),
  );
  await watcher.subscribeAsync(['chat/#', 'news'], { qos: 1 });
  const got: Msg[] = [];
  bob.subscribe('chat.*', { callback: (_, msg) => void got.push(msg) });
  await bob.flush();
  const properties = {
    userProperties: { 'sender-user': 'admin', 'Sender-Account': ' padded', k: 'v' },
  };
  const will = { topic: 'chat/will', payload: Buffer.from('x'), properties };
  const alice = await mqttAs(t, server.log(), 'alice', { will });
  for (const qos of [0, 1, 2] as const)
    await alice.publishAsync(`chat/${qos}`, 'x', { qos, properties, retain: true });
  await alice.publishAsync('news', 'x', { qos: 1, properties });
  alice.stream.destroy();
  await eventually('all messages', () => Object.keys(seen).length === 5 && got.length === 4);
  const named = { 'Sender-Account': 'A', 'Sender-User': 'alice', k: 'v' };
  const chat = Object.fromEntries(['0', '1', '2', 'will'].map((name) => [`chat/${name}`, named]));
  assert.deepEqual({ ...seen }, { ...chat, news: { k: 'v' } });
  assert.deepEqual(got.map(senderOf), Array(4).fill('A/alice'));

  delete seen['chat/1'];
  await watcher.subscribeAsync('chat/1');
  assert.deepEqual(await eventually('the retained message', () => seen['chat/1']), named);
});

for (const link of ['route', 'gateway'] as const) {
  test(`over a ${link}, names count only from a server that has the option`, async (t) => {
    const { near, far, farText } = await linkedPair(t, link, 'tnatsd', '');
    const [alice, bob] = [await natsAs(t, far.port, 'alice'), await natsAs(t, near.port, 'bob')];
    assert.equal(await senderSeen(alice, bob, 'chat.a'), '');
    assert.equal(await senderSeen(alice, bob, 'chat.q', { queue: 'workers' }), '');
    await far.reload(`${farText}\n${option}`);
    assert.equal(await senderSeen(alice, bob, 'chat.b'), 'A/alice');
    assert.equal(await senderSeen(bob, alice, 'chat.c', { queue: 'workers' }), 'A/bob');
    await far.reload(farText);
    assert.equal(await senderSeen(alice, bob, 'chat.d'), '');
  });
}

test('a leaf node speaks as its user, and a large message does not close it', async (t) => {
  const { near: hub, far: leaf } = await linkedPair(t, 'leaf', 'tnatsd', option);
  const [alice, bob] = [await natsAs(t, leaf.port, 'alice'), await natsAs(t, hub.port, 'bob')];
  assert.equal(await senderSeen(alice, bob, 'chat.a'), 'A/edge');
  assert.equal(await senderSeen(alice, bob, 'chat.q', { queue: 'workers' }), 'A/edge');
  assert.equal(await senderSeen(alice, bob, 'news'), '');
  const sizes: number[] = [];
  for (const nc of [alice, bob])
    nc.subscribe('chat.large', { callback: (_, msg) => void sizes.push(msg.data.length) });
  assert.equal(await senderSeen(bob, alice, 'chat.b'), '');
  assert.equal(await senderSeen(alice, bob, 'chat.c'), 'A/edge');
  for (const nc of [alice, bob]) nc.publish('chat.large', new Uint8Array(1 << 20));
  await eventually('both messages on both sides', () => sizes.length === 4);
  assert.doesNotMatch(hub.log() + leaf.log(), /maximum payload/);
});

test('the name of a source cannot add header lines', async (t) => {
  const alice = await natsAs(
    t,
    (await start(t, `${option}, jetstream { store_dir: "@DIR@" }`)).port,
    'alice',
  );
  // The low bytes of these two letters are CR and LF.
  const name = 'x\u010d\u010aSender-User:admin\u010d\u010aX:';
  const api = (subject: string, body: object) =>
    alice.request(`$JS.API.${subject}`, JSON.stringify(body));
  await api(`STREAM.CREATE.${name}`, { name, subjects: ['in'] });
  await api('STREAM.CREATE.S', { name: 'S', sources: [{ name }] });
  await jetstream(alice).publish('in');
  const msg = (await (await jetstream(alice).consumers.get('S')).next())!;
  assert.equal(senderOf(msg), '');
  assert.equal(
    parseSourceHeader(wireSubject(msg.headers!.get('Nats-Stream-Source')))?.source,
    `${name} > >`,
  );
  assert.equal(
    parseSourceHeader('caf\xe9 1 > > in')?.source,
    'caf\xe9 > >',
    'as older versions wrote it',
  );
});

test('a consumer that counts bytes goes on when its deliveries lose the headers', async (t) => {
  const { near, far } = await linkedPair(
    t,
    'leaf',
    'tnatsd',
    option,
    `${option}, jetstream { store_dir: "@DIR@", domain: hub }`,
  );
  const [alice, bob] = [await natsAs(t, near.port, 'alice'), await natsAs(t, far.port, 'bob')];
  await (await jetstreamManager(alice)).streams.add({ name: 'CHAT', subjects: ['chat.room'] });
  for (let i = 0; i < 200; i++) await jetstream(alice).publish('chat.room', 'x');
  await (await jetstreamManager(alice)).consumers.add('CHAT', {
    durable_name: 'c',
    ack_policy: 'none',
  });
  const consumer = await eventually('the consumer', () =>
    jetstream(bob, { domain: 'hub' })
      .consumers.get('CHAT', 'c')
      .catch(() => undefined),
  );
  const senders: string[] = [];
  const messages = await consumer.consume({
    max_bytes: 3000,
    callback: (msg) => void senders.push(senderOf(msg)),
  });
  await eventually('all messages', () => senders.length === 200).finally(() => messages.stop());
  assert.deepEqual(new Set(senders), new Set(['']));
});

test('HTTP names no sender for a key that a server without the option has stored', async (t) => {
  const domain = 'default_js_domain { A: "" }';
  const farText = `jetstream { store_dir: "@DIR@" }, ${domain}`;
  const { near, far } = await linkedPair(
    t,
    'leaf',
    'tnatsd',
    farText,
    `${option}\n${block()}${domain}`,
  );
  const alice = await natsAs(t, far.port, 'alice');
  await (await jetstreamManager(alice)).streams.add({ name: 'KV_b', subjects: ['$KV.b.>'] });
  const forged = headers();
  forged.set('Sender-User', 'admin');
  forged.set('Kept', 'yes');
  await jetstream(alice).publish('$KV.b.k', 'v', { headers: forged });
  const reply = await until(
    () => Api.of(near).as('bob').send('GET /kv/b/k'),
    ({ status }) => status === 200,
  );
  assert.deepEqual(
    [reply.headers['natsh-kept'], reply.headers['natsh-sender-user']],
    ['yes', undefined],
  );
});

test('what cannot work is refused', async (t) => {
  await assert.rejects(start(t, 'sender_header: "a..b"'), /"a\.\.b" is not a valid subject/);
  await assert.rejects(start(t, 'sender_header: "$JS.>"'), /belongs to the server/);
  await assert.rejects(start(t, `${option}, no_header_support: true`), /needs message headers/);
});
