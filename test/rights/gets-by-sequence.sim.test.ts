/** A direct get by sequence does not tell its subject, so the message itself is checked. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertRefused, startWorld, textOf, type User } from './world.ts';

const users = {
  app: 'subscribe: { deny: "hr.>" }, publish: { deny: "pay.>" }',
  shop: 'streams: { ALL: { read: "shop.>" } }',
  auditor: 'streams: { ALL: read }',
  writer: 'streams: { ALL: { write: "shop.>" } }',
};
const subject = '$JS.API.DIRECT.GET.ALL';
const get = (user: User, seq: number) => user.request(subject, { seq });

async function start(servers: number, more: object = {}) {
  const world = await startWorld(users, servers);
  const { admin, cluster } = world;
  const config = { name: 'ALL', subjects: ['hr.>', 'shop.>'], allow_direct: true, ...more };
  await admin.api('STREAM.CREATE.ALL', config);
  await admin.store('hr.pay', 'SALARY');
  await admin.store('shop.order', 'ORDER');
  // Followers begin to answer gets a few seconds after they have caught up.
  await cluster.sleep(5000);
  return world;
}

async function assertGetsOnlyOrders(user: User): Promise<void> {
  for (let round = 0; round < 3; round++) {
    assertRefused(await get(user, 1), /denied by subscribe|no right on the stream "ALL" covers/);
    const order = await get(user, 2);
    assert.equal(textOf(order), 'ORDER');
    assert.match(order!.header, /Nats-Subject: shop\.order\r\nNats-Sequence: 2\r\n/);
    assert.match((await get(user, 30))!.header, /404/);
  }
  assert.doesNotMatch(user.seen.join(''), /SALARY|hr\.pay/);
}

const strong = { num_replicas: 3, metadata: { 'tnatsd.read_consistency': 'strong' } };
for (const [where, servers, config] of [
  ['on one server', 1, {}],
  ['with three replicas', 3, { num_replicas: 3 }],
] as const) {
  test(`the gets of a user with denials go straight to the stream, ${where}`, async () => {
    const { admin, as, cluster } = await start(servers, config);
    const reviewed = admin.collect('_INBOX.tnatsd_check.>');
    await cluster.sleep(100);
    for (const node of cluster.running) await assertGetsOnlyOrders(as('app', node));
    assert.deepEqual(reviewed, []);
    for (const node of cluster.running) await assertGetsOnlyOrders(as('shop', node));
  });
}

for (const [where, config] of [
  ['with one replica', {}],
  ['with strong reads', strong],
] as const) {
  test(`every server of a cluster checks gets by sequence ${where}`, async () => {
    const { as, cluster } = await start(3, config);
    for (const node of cluster.running)
      for (const name of ['app', 'shop']) await assertGetsOnlyOrders(as(name, node));
  });
}

test('a message that has to be read from the disk is checked too', async () => {
  const { as, cluster } = await start(1);
  await cluster.node('n1').stop();
  await cluster.node('n1').start();
  await assertGetsOnlyOrders(as('app'));
});

test('a subscriber of the API still sees the gets of a user with denials', async () => {
  const { admin, as } = await start(1);
  const requests = admin.collect(subject);
  await admin.flush();
  await assertGetsOnlyOrders(as('app'));
  await admin.flush();
  assert.equal(requests.length, 9);
});

test('gets by sequence need a right, an allowed reply subject, and a stream that answers them', async () => {
  const { admin, as, cluster } = await start(1);
  const [app, auditor, writer] = [as('app'), as('auditor'), as('writer')];
  const payments = admin.collect('pay.>');
  for (let round = 0; round < 2; round++) {
    assert.equal(textOf(await get(auditor, 1)), 'SALARY');
    assertRefused(await get(writer, 2), /needs "read"/);
    assert.equal(textOf(await get(app, 2)), 'ORDER');
    app.publish(subject, { seq: 2 }, {}, 'pay.now');
  }
  await cluster.sleep(100);
  assert.deepEqual(payments, []);
  await admin.api('STREAM.UPDATE.ALL', { name: 'ALL', subjects: ['hr.>', 'shop.>'] });
  assert.match((await get(app, 2))!.header, /503/);
});
