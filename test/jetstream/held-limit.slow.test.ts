/** An ordered consumer holds no more messages than the operator's `max_ack_pending`, whatever its `look_ahead` says. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { AckPolicy, jetstream, jetstreamManager } from '@nats-io/jetstream';
import { createAccount, createUser, encodeUser } from '@nats-io/jwt';
import { connect, jwtAuthenticator, type NatsConnection } from '@nats-io/transport-node';
import { startTarget, type Target } from '../conformance/target.ts';
import { pause, until } from '../patience.ts';
import { Jobs } from '../replication/steps/jobs.ts';
import { accountJwt, makeTrust } from '../resolver/world.ts';

const ordered = { 'tnatsd.order': 'subject' };
const greedy = { ...ordered, 'tnatsd.order.look_ahead': '1000000' };

async function start(t: TestContext, text: string, login = {}): Promise<[Target, NatsConnection]> {
  const server = await startTarget('tnatsd', { text });
  t.after(() => server.stop());
  const client = await connect({
    servers: `127.0.0.1:${server.clientPort}`,
    reconnect: false,
    ...login,
  });
  t.after(() => client.close());
  return [server, client];
}

async function create(
  client: NatsConnection,
  metadata: Record<string, string>,
  stream = {},
): Promise<void> {
  const manager = await jetstreamManager(client);
  await manager.streams.add({ name: 'S', subjects: ['s'], ...stream });
  client.subscribe('out');
  const consumer = { durable_name: 'c', ack_policy: AckPolicy.Explicit, deliver_subject: 'out' };
  await manager.consumers.add('S', { ...consumer, max_ack_pending: 5, metadata });
}

/** Publishes 50 more messages with the one key. Its first message is never acknowledged, and `count` wait behind it. */
async function assertHolds(client: NatsConnection, count: number): Promise<void> {
  await Promise.all(Array.from({ length: 50 }, () => jetstream(client).publish('s')));
  const manager = await jetstreamManager(client);
  const held = async () => (await manager.consumers.info('S', 'c')).delivered.stream_seq - 1;
  await until(held, (now) => now >= count);
  await pause(100);
  assert.equal(await held(), count);
}

const store = 'jetstream { store_dir: "@DIR@" }\n';
const account = (jetStream: string): string =>
  `${store}accounts { A { jetstream { ${jetStream} }, users: [{ user: a, password: a }] } }, no_auth_user: a`;

test('the limit of the server bounds the default look_ahead too, and the log names it', async (t) => {
  const [server, client] = await start(
    t,
    'jetstream { store_dir: "@DIR@", limits { max_ack_pending: 10 } }',
  );
  await create(client, ordered);
  await assertHolds(client, 10);
  await until(() => /raise the max_ack_pending limit .* which is 10/.test(server.log()));
});

test('a smaller look_ahead stays what it is', async (t) => {
  const [, client] = await start(t, account('max_ack_pending: 10'));
  await create(client, { ...ordered, 'tnatsd.order.look_ahead': '3' });
  await assertHolds(client, 3);
});

test('the limit of the account holds as soon as a reload sets or changes it', async (t) => {
  const [server, client] = await start(t, account('max_streams: 9'));
  await create(client, greedy);
  await assertHolds(client, 49);
  await server.reload(account('max_ack_pending: 10'));
  await assertHolds(client, 49);
  await server.reload(account('max_ack_pending: 60'));
  await assertHolds(client, 60);
});

const withLimit = {
  server: (most: number) => `jetstream { store_dir: "@DIR@", limits { max_ack_pending: ${most} } }`,
  account: (most: number) => account(`max_ack_pending: ${most}`),
};

for (const [whose, text] of Object.entries(withLimit)) {
  test(`a consumer that has stalled reads on when a reload raises the limit of the ${whose}`, async (t) => {
    const [server, client] = await start(t, text(10));
    const { streams, consumers } = await jetstreamManager(client);
    await streams.add({ name: 'S', subjects: ['s', 'other'] });
    const config = { durable_name: 'c', ack_policy: AckPolicy.Explicit, ack_wait: 3600e9 };
    await consumers.add('S', { ...config, max_ack_pending: 5, metadata: greedy });
    await Promise.all(Array.from({ length: 15 }, () => jetstream(client).publish('s')));
    await jetstream(client).publish('other');
    const got: string[] = [];
    client.subscribe('out', { callback: (_error, { subject }) => void got.push(subject) });
    client.publish('$JS.API.CONSUMER.MSG.NEXT.S.c', '5', { reply: 'out' });
    await until(() => server.log().includes('has stopped reading'));
    await server.reload(text(20));
    await until(() => got.join() === 's,other');
  });
}

test('a declared consumer is bound like any other', async (t) => {
  const consumer = `durable_name: c, deliver_subject: out, metadata ${JSON.stringify(greedy)}`;
  const streams = `streams: [{ name: S, subjects: [s], consumers: [{ ${consumer} }] }]`;
  const [, client] = await start(t, account(`max_ack_pending: 10, ${streams}`));
  client.subscribe('out');
  await assertHolds(client, 10);
});

test('the tier of an account JWT bounds it', async (t) => {
  const [trust, keys, user] = [await makeTrust(), createAccount(), createUser()];
  const tier = {
    disk_storage: -1,
    mem_storage: -1,
    streams: -1,
    consumer: -1,
    max_ack_pending: 10,
  };
  const limits = { conn: -1, subs: -1, payload: -1, data: -1, tiered_limits: { R1: tier } };
  const text = `${store}operator: ${trust.operatorJwt}, resolver: MEMORY
    resolver_preload { ${trust.system.getPublicKey()}: ${trust.systemJwt}
      ${keys.getPublicKey()}: ${await accountJwt(keys, trust.signing, -1, { limits })} }`;
  const authenticator = jwtAuthenticator(await encodeUser('u', user, keys), user.getSeed());
  const [, client] = await start(t, text, { authenticator });
  await create(client, greedy);
  await assertHolds(client, 10);
});

for (const replicas of [1, 3]) {
  test(`with ${replicas} replicas the limit of the stream holds, and a consumer above it restarts and drains in order`, async () => {
    const jobs = await Jobs.start(replicas);
    const keys = Array.from({ length: 20 }, () => 'a');
    await jobs.consumer({ metadata: greedy, max_ack_pending: 5, ack_wait: 3600e9 });
    await jobs.publish(keys);
    let [job] = await jobs.fetch();
    const limited = { subjects: ['jobs.>'], consumer_limits: { max_ack_pending: 5 } };
    await jobs.stream('JOBS', limited, 'UPDATE');
    await jobs.publish(keys);
    await jobs.powerCut();
    for (let sequence = 2; sequence <= 40; sequence++) {
      await jobs.client.ack(job!);
      [job] = await jobs.fetch();
      assert.equal(job?.sequence, sequence);
      assert.equal(
        (await jobs.info()).delivered.stream_seq,
        Math.min(40, Math.max(20, sequence + 5)),
      );
    }
  });
}
