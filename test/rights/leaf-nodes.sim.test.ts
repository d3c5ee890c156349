import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { accountsWith, assertRefused, textOf, User } from './world.ts';

const users = {
  app: 'subscribe: { deny: "hr.>" }',
  reader: 'streams: { ALL: { read: "shop.>" } }',
};
const narrow = { link: 'subscribe: ["_INBOX.>"]', writer: 'publish: { deny: "pay.>" }' };
const api = '$JS.hub.API';

/** The hub has the stream, and the leaf node logs in there as `link`. */
async function start(link: string) {
  const cluster = new SimJsCluster({ servers: 2, accounts: accountsWith({ ...users, ...narrow }) });
  const [hub, leaf] = [cluster.node('n1'), cluster.node('n2')];
  const remote = `remotes: [{ url: "nats://${link}:${link}@${hub.address}:7422", account: A }]`;
  for (const [node, domain, block] of [
    [hub, 'hub', `listen: "${hub.address}:7422"`],
    [leaf, 'leaf', remote],
  ] as const) {
    node.config = node.config
      .replace(/^cluster \{[^}]*\}/m, `leafnodes { ${block} }`)
      .replace('jetstream {\n', `jetstream {\ndomain: ${domain}\n`);
    await node.start();
  }
  const admin = new User(cluster, 'a', hub);
  await admin.api('STREAM.CREATE.ALL', {
    name: 'ALL',
    subjects: ['hr.>', 'shop.>'],
    allow_direct: true,
  });
  await admin.store('hr.pay', 'SALARY');
  await admin.store('shop.order', 'ORDER');
  await admin.consumer('ALL', 'shared');
  await cluster.sleep(3000);
  return { cluster, hub, leaf, admin };
}

async function readsOnlyTheShop(user: User): Promise<void> {
  assertRefused(await user.ask(`${api}.STREAM.MSG.GET.ALL`, { seq: 1 }));
  assertRefused(await user.request(`${api}.DIRECT.GET.ALL`, { seq: 1 }));
  assertRefused(await user.request(`${api}.CONSUMER.MSG.NEXT.ALL.shared`));
  assert.equal(textOf(await user.request(`${api}.DIRECT.GET.ALL`, { seq: 2 })), 'ORDER');
  const name = user.inbox.slice(-6);
  const create = (filter_subject: string) =>
    user.ask(`${api}.CONSUMER.CREATE.ALL.${name}`, {
      stream_name: 'ALL',
      config: { filter_subject, ack_policy: 'explicit' },
    });
  assertRefused(await create('>'));
  assert.equal((await create('shop.>')).error, undefined);
  const order = await user.request(`${api}.CONSUMER.MSG.NEXT.ALL.${name}`);
  assert.equal(textOf(order), 'ORDER');
  assert.ok(await user.ack(order!));
}

test('denials and rights hold behind a leaf node, for the streams of the hub', async () => {
  const { cluster, leaf } = await start('a');
  for (const name of Object.keys(users)) await readsOnlyTheShop(new User(cluster, name, leaf));
});

test("the denials of a leaf node's own user hold for its clients and mirrors", async () => {
  const { cluster, leaf, admin } = await start('app');
  const client = new User(cluster, 'a', leaf);
  client.collect('>');
  await cluster.sleep(100);
  await readsOnlyTheShop(client);
  client.collect('feed');
  const mirror = (name: string, filter_subject?: string) =>
    client.api(`STREAM.CREATE.${name}`, {
      name,
      mirror: { name: 'ALL', filter_subject, external: { api } },
    });
  await mirror('WHOLE');
  await mirror('SHOP', 'shop.>');
  await admin.consumer('ALL', 'push', { deliver_subject: 'feed' });
  await cluster.sleep(3000);
  const [whole, shop] = [
    await client.api('STREAM.INFO.WHOLE'),
    await client.api('STREAM.INFO.SHOP'),
  ];
  assert.deepEqual([whole.state.messages, shop.state.messages], [0, 1]);
  assert.match(JSON.stringify(whole.mirror.error), /permission denied/);
  assert.doesNotMatch(client.seen.join(''), new RegExp(`SALARY|${btoa('SALARY')}`));
});

test('where the server gets no response about a stream, reads go on and are screened, and removals fail', async () => {
  const { cluster, leaf, admin } = await start('link');
  const app = new User(cluster, 'app', leaf);
  await admin.consumer('ALL', 'shop', { filter_subject: 'shop.>' });
  await admin.store('shop.order', 'ORDER');
  const pull = (name: string) =>
    app.requestMany(`${api}.CONSUMER.MSG.NEXT.ALL.${name}`, '', () => true);
  assert.equal(textOf((await pull('shop'))[0]), 'ORDER');
  const beforeMs = cluster.time.nowMs();
  assert.equal(textOf((await pull('shop'))[0]), 'ORDER');
  assert.ok(cluster.time.nowMs() - beforeMs < 500);
  assertRefused((await pull('shared'))[0], /a consumer has sent/);
  const created = await app.ask(`${api}.CONSUMER.CREATE.ALL`, { stream_name: 'ALL', config: {} });
  assert.equal(created.error, undefined);
  const purged = await app.ask(`${api}.STREAM.PURGE.ALL`);
  assert.match(purged.error.description, /JetStream did not respond about STREAM.INFO.ALL/);
});

test('a user with rights cannot log in as a leaf node', async () => {
  const { hub } = await start('reader');
  assert.match(hub.log.join('\n'), /a user with rights on streams cannot log in as a leaf node/);
});

test('a leaf node that overhears everything does not make the pulls on the hub fail', async () => {
  const { cluster, leaf, admin } = await start('app');
  const client = new User(cluster, 'a', leaf);
  client.collect('>');
  await cluster.sleep(100);
  assert.deepEqual((await admin.fetch('ALL', 'shared', 2)).map(textOf), ['SALARY', 'ORDER']);
  assert.doesNotMatch(admin.seen.join(''), /permission denied/);
  assert.doesNotMatch(client.seen.join(''), /SALARY/);
});

test("the hub's stream does not acknowledge on a subject that is denied on the leaf node", async () => {
  const { cluster, leaf, admin } = await start('a');
  const [writer, payments] = [new User(cluster, 'writer', leaf), admin.collect('pay.>')];
  await cluster.sleep(100);
  writer.publish('shop.order', '', {}, 'pay.now');
  assert.equal(await writer.store('shop.order'), 4);
  assert.deepEqual(payments, []);
});

test("the reply subjects of the hub's checks do not follow from each other", async () => {
  const { cluster, leaf, admin } = await start('app');
  const checks = admin.collect('$JS.API.*.INFO.>');
  await readsOnlyTheShop(new User(cluster, 'a', leaf));
  const tokens = checks.map(({ reply }) => reply.split('.').at(-1)!);
  assert.ok(tokens.length > 1);
  for (const token of tokens) assert.match(token, /^[0-9a-f]{24}$/);
  assert.equal(new Set(tokens).size, tokens.length);
});
