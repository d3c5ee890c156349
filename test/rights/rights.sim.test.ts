import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitingPause } from '../../src/rights/connection-guard.ts';
import { assertRefused, startWorld, textOf, type User } from './world.ts';

const users = {
  eu: 'streams: { ORDERS: { read: "orders.eu.>" }, JOBS: read }',
  other: 'streams: { ORDERS: read }',
  shop: 'streams: { ORDERS: { write: "orders.eu.*" } }',
  worker: 'consumers: { "JOBS.thumb*": work }',
  tmp: 'streams: { "TMP_*": { manage: "tmp.>" } }',
  d1: 'buckets: { config: { read: "shared.>", write: "devices.{{name()}}.>" } }',
  'd.*': 'buckets: { config: { write: "devices.{{name()}}" } }',
  wide: 'publish: ">", subscribe: ">", streams: {}',
};
const eu = { filter_subject: 'orders.eu.>' };

async function start(servers = 1) {
  const world = await startWorld(users, servers);
  const { admin, cluster } = world;
  const create = (name: string, subject: string, more = {}) =>
    admin.api(`STREAM.CREATE.${name}`, { name, subjects: [subject], allow_direct: true, ...more });
  await create('ORDERS', 'orders.>', { num_replicas: servers, first_seq: 1, max_age: 9e18 });
  await create('JOBS', 'jobs.>', { retention: 'workqueue' });
  await create('KV_config', '$KV.config.>', { allow_rollup_hdrs: true });
  for (const subject of [
    'orders.us.1',
    'orders.eu.1',
    'jobs.thumb',
    '$KV.config.shared.a',
    '$KV.config.secret',
  ])
    await admin.store(subject, subject);
  await admin.consumer('JOBS', 'thumbnails', { filter_subject: 'jobs.thumb' });
  await admin.consumer('JOBS', 'mail', { filter_subject: 'jobs.mail' });
  await cluster.sleep(500);
  return world;
}

async function assertViolation(user: User, subject: string, reason: RegExp): Promise<void> {
  assert.match((await user.request(subject))!.header, /^NATS\/1\.0 503 permission denied/);
  assert.match(user.errors.at(-1)!, reason);
}

for (const servers of [1, 3]) {
  const where = servers === 1 ? 'on one server' : 'in a cluster';

  test(`each right grants its job, and no more, ${where}`, async () => {
    const { as } = await start(servers);
    const [reader, shop, worker, tmp] = [as('eu'), as('shop'), as('worker'), as('tmp')];
    await reader.consumer('ORDERS', 'mine', eu);
    const [order] = await reader.fetch('ORDERS', 'mine');
    assert.equal(textOf(order), 'orders.eu.1');
    assert.ok(await reader.ack(order!));
    assertRefused(await reader.tryConsumer('ORDERS', 'all'), /may read only "orders.eu.>"/);
    assertRefused(await reader.tryApi('STREAM.MSG.GET.ORDERS', { seq: 1 }), /no right/);
    assert.equal((await reader.api('STREAM.MSG.GET.ORDERS', { seq: 2 })).message.seq, 2);
    assertRefused(
      await reader.tryConsumer('JOBS', 'x', { filter_subject: 'jobs.x' }),
      /work queue/,
    );
    assertRefused(await reader.tryConsumer('ORDERS', 'p', { ...eu, deliver_subject: 'jobs.x' }));
    await assertViolation(reader, 'orders.eu.2', /no rule allows publishing/);

    assert.equal(await shop.store('orders.eu.2'), 3);
    await assertViolation(shop, 'orders.us.2', /Publish to "orders.us.2"/);
    assertRefused(await shop.tryApi('STREAM.MSG.GET.ORDERS', { seq: 3 }), /needs "read"/);

    const [job] = await worker.fetch('JOBS', 'thumbnails');
    assert.ok(await worker.ack(job!));
    assertRefused(await worker.next('JOBS', 'mail'), /needs "work"/);
    await assertViolation(worker, '$JS.ACK.JOBS.mail.1.1.1.1.1', /needs "work"/);
    assertRefused(await worker.tryApi('CONSUMER.DELETE.JOBS.thumbnails'), /needs "manage"/);

    const create = (name: string, more: object) =>
      tmp.tryApi(`STREAM.CREATE.${name}`, { name, ...more });
    assert.equal((await create('TMP_1', { subjects: ['tmp.1'] })).error, undefined);
    assert.equal(await tmp.store('tmp.1'), 1);
    await tmp.consumer('TMP_1', 'c');
    assert.equal((await tmp.fetch('TMP_1', 'c')).length, 1);
    assertRefused(await create('OTHER', {}), /needs "manage"/);
    assertRefused(await create('TMP_2', { subjects: ['live.>'] }), /may not subscribe/);
    assertRefused(await create('TMP_2', { mirror: { name: 'ORDERS' } }), /needs "read"/);
    assertRefused(
      await create('TMP_2', { republish: { src: '>', dest: 'orders.>' } }),
      /destination/,
    );
    await tmp.api('STREAM.DELETE.TMP_1');
  });

  test(`a reader belongs to its user, also after a reconnect, ${where}`, async () => {
    const { as, admin, cluster } = await start(servers);
    await as('eu').consumer('ORDERS', 'mine', eu);
    await admin.consumer('ORDERS', 'billing');
    const [again, other] = [as('eu', cluster.running.at(-1)), as('other')];
    const [order] = await again.fetch('ORDERS', 'mine');
    const notYours = /is not a reader of this user/;
    for (const name of ['mine', 'billing']) {
      assertRefused(await other.next('ORDERS', name), notYours);
      for (const verb of ['INFO', 'DELETE', 'RESET', 'PAUSE'])
        assertRefused(await other.tryApi(`CONSUMER.${verb}.ORDERS.${name}`), notYours);
      const metadata = { tnatsd_owner: 'A/eu' };
      assertRefused(await other.tryConsumer('ORDERS', name, { ...eu, metadata }), notYours);
      const unnamed = { stream_name: 'ORDERS', config: { name, ack_policy: 'explicit' } };
      assertRefused(await other.tryApi('CONSUMER.CREATE.ORDERS', unnamed), notYours);
    }
    await assertViolation(other, order!.reply, notYours);
    await other.consumer('ORDERS', 'gift', { metadata: { tnatsd_owner: 'A/eu' } });
    assertRefused(await again.tryApi('CONSUMER.INFO.ORDERS.gift'), notYours);
    await again.consumer('ORDERS', 'mine', { ...eu, description: 'changed' });
    assert.deepEqual((await again.api('CONSUMER.NAMES.ORDERS')).consumers, ['mine']);
    await again.api('CONSUMER.DELETE.ORDERS.mine');
    assert.equal((await again.tryApi('CONSUMER.INFO.ORDERS.mine')).error.err_code, 10014);
  });

  test(`lists show only what the user may see, ${where}`, async () => {
    const { as } = await start(servers);
    const [reader, worker] = [as('eu'), as('worker')];
    const names = await reader.api('STREAM.NAMES', { offset: 1 });
    assert.deepEqual([names.total, names.streams], [2, ['ORDERS']]);
    const list = textOf(await reader.request('$JS.API.STREAM.LIST'));
    assert.match(list, /"max_age":9000000000000000000,/);
    assert.doesNotMatch(list, /KV_config/);
    const { state } = await reader.api('STREAM.INFO.ORDERS', { subjects_filter: '>' });
    assert.deepEqual(state.subjects, { 'orders.eu.1': 1 });
    const { total, consumers } = await worker.api('CONSUMER.LIST.JOBS');
    assert.deepEqual([total, consumers[0].name], [1, 'thumbnails']);
    assertRefused(await worker.tryApi('STREAM.INFO.ORDERS'), /no right names/);
  });

  test(`the log says who has deleted, purged or changed something, ${where}`, async () => {
    const { as, cluster } = await start(servers);
    const tmp = as('tmp');
    await tmp.api('STREAM.CREATE.TMP_1', { name: 'TMP_1' });
    await tmp.api('STREAM.UPDATE.TMP_1', { name: 'TMP_1', max_msgs: 5 });
    await tmp.consumer('TMP_1', 'c');
    await tmp.consumer('TMP_1', 'c', { max_deliver: 2 });
    await tmp.consumer('TMP_1', 'brief', { durable_name: undefined, name: 'brief' });
    for (const name of ['c', 'brief', 'none']) await tmp.tryApi(`CONSUMER.DELETE.TMP_1.${name}`);
    for (const verb of ['PURGE', 'DELETE', 'PURGE']) await tmp.tryApi(`STREAM.${verb}.TMP_1`);
    const lines = cluster.nodes.flatMap(({ log }) => log).join('\n');
    const changes = [...lines.matchAll(/JetStream (.*) by the user "tmp" \(account "A", host "/g)];
    assert.deepEqual(changes.map(([, change]) => change!).sort(), [
      "consumer 'A > TMP_1 > c' is deleted",
      "consumer 'A > TMP_1 > c' is updated",
      "stream 'A > TMP_1' is deleted",
      "stream 'A > TMP_1' is purged",
      "stream 'A > TMP_1' is updated",
    ]);
  });
}

test('a list of several pages is filtered as a whole', async () => {
  const { as, admin } = await startWorld({ some: 'streams: { "S*9": read }' });
  for (let i = 100; i < 400; i++)
    await admin.api(`STREAM.CREATE.S${i}`, { name: `S${i}`, storage: 'memory' });
  const { total, streams } = await as('some').api('STREAM.LIST');
  assert.deepEqual([total, streams.at(-1).config.name], [30, 'S399']);
});

test('a device has its own keys, and cannot empty the bucket', async () => {
  const { as } = await start();
  const device = as('d1');
  const get = (key: string) => device.request(`$JS.API.DIRECT.GET.KV_config.$KV.config.${key}`);
  await device.store('$KV.config.devices.d1.state', 'on');
  assert.equal(textOf(await get('devices.d1.state')), 'on');
  assert.equal(textOf(await get('shared.a')), '$KV.config.shared.a');
  for (const key of ['secret', '*', 'devices.d2.state']) assertRefused(await get(key));
  for (const key of ['shared.a', 'devices.d2.state'])
    assertRefused(await device.ask(`$KV.config.${key}`));
  const rollup = (kind: string) =>
    device.ask('$KV.config.devices.d1.state', '', { headers: { 'Nats-Rollup': kind } });
  assertRefused(await rollup('all'), /needs "manage"/);
  assert.equal((await rollup('sub')).error, undefined);
  await device.api('STREAM.PURGE.KV_config', { filter: '$KV.config.devices.d1.>' });
  for (const body of ['', { filter: '$KV.config.>' }, 'null {"filter":"$KV.config.devices.d1.>"}'])
    assertRefused(await device.tryApi('STREAM.PURGE.KV_config', body));
  assertRefused(await as('d.*').ask('$KV.config.devices.d.x'));
});

test('no acknowledgement or trace is stored where the user may not write', async () => {
  const { as, admin, cluster } = await start();
  const [device, shop, wide] = [as('d1'), as('shop'), as('wide')];
  await device.store('$KV.config.devices.d1.state');
  device.publish('$KV.config.devices.d1.state', '', {}, '$KV.config.secret');
  shop.publish('orders.eu.2', '', {}, '$KV.config.secret');
  wide.publish('x', '', { headers: { 'Nats-Trace-Dest': '$KV.config.secret' } });
  await cluster.sleep(100);
  for (const user of [device, shop, wide]) assert.match(user.errors.join(), /\$KV\.config\.secret/);
  const secret = await admin.request('$JS.API.DIRECT.GET.KV_config.$KV.config.secret');
  assert.equal(textOf(secret), '$KV.config.secret');
});

test('a user with rights gets no response of another user, whatever its lists allow', async () => {
  const { as, admin } = await start();
  const [reader, wide] = [as('eu'), as('wide')];
  for (const subject of ['_INBOX.>', '_INBOX.*.*', '_INBOX.alice.>', 'orders.>', '$JSC.R.>'])
    reader.collect(subject);
  const overheard = wide.collect('>');
  await Promise.all([reader.flush(), wide.flush()]);
  assert.equal(reader.errors.length, 5);
  await admin.consumer('ORDERS', 'c');
  await admin.fetch('ORDERS', 'c');
  await admin.request('$JS.API.DIRECT.GET.ORDERS', { seq: 1 });
  await reader.tryApi('STREAM.MSG.GET.ORDERS', { seq: 1 });
  await reader.request('$JS.API.DIRECT.GET.ORDERS', { seq: 1 });
  await wide.flush();
  assert.deepEqual(
    overheard.filter(({ subject }) => !/^\$(JS\.(API|EVENT)|SYS)\./.test(subject)),
    [],
  );
  assert.doesNotMatch(wide.seen.join(''), /orders\.us\.1/);
  assertRefused(await wide.tryApi('STREAM.INFO.ORDERS'));
  assertRefused(await wide.ask('$KV.config.secret'));
  assertRefused(await wide.tryApi('SOMETHING.NEW'), /no right allows this request/);
});

test("the short inboxes of Go's asynchronous publishes work, and get nothing of a prefix that looks like them", async () => {
  const { as, admin, cluster } = await start();
  const [shop, device] = [as('shop'), as('d1')];
  const [acks, keyAcks] = [shop.collect('_INBOX.worker.*'), device.collect('_INBOX.ZlSFSr.*')];
  shop.publish('orders.eu.2', '', {}, '_INBOX.worker.JpgVVn');
  for (const token of ['JpgVVn', 'f9AAvD'])
    device.publish('$KV.config.devices.d1.state', '', {}, `_INBOX.ZlSFSr.${token}`);
  await admin.consumer('ORDERS', 'c');
  await cluster.sleep(100);
  const other = `_INBOX.worker.${'y'.repeat(22)}`;
  admin.publish(other, 'RESPONSE');
  admin.publish('$JS.API.DIRECT.GET.ORDERS', { seq: 1 }, {}, other);
  admin.publish('$JS.API.CONSUMER.MSG.NEXT.ORDERS.c', '', {}, other);
  await cluster.sleep(100);
  assert.deepEqual([...shop.errors, ...device.errors], []);
  assert.deepEqual(
    acks.map((ack) => JSON.parse(textOf(ack)).seq),
    [3],
  );
  assert.deepEqual(
    keyAcks.map((ack) => JSON.parse(textOf(ack)).seq),
    [3, 4],
  );
  shop.collect('_INBOX.worker.>');
  await shop.flush();
  assert.equal(shop.errors.length, 1);
});

test('a reload applies to readers and workers that are running', async () => {
  const { as, admin, cluster } = await start();
  const [reader, worker] = [as('other'), as('worker')];
  const pushed = reader.collect(`${reader.inbox}.push.1`);
  await reader.consumer('ORDERS', 'push', { deliver_subject: `${reader.inbox}.push.1` });
  await reader.consumer('ORDERS', 'pull');
  assert.equal((await reader.fetch('ORDERS', 'pull')).length, 1);
  assert.equal((await worker.fetch('JOBS', 'thumbnails')).length, 1);
  const node = cluster.node('n1');
  node.config = node.config.replace(users.other, users.eu).replace('JOBS.thumb*', 'JOBS.mail');
  await node.reload();
  await admin.store('orders.us.2', 'LATER');
  await cluster.sleep(100);
  assertRefused(pushed.at(-1), /covered by no right/);
  assertRefused(await reader.next('ORDERS', 'pull'), /may read only/);
  assertRefused(await worker.next('JOBS', 'thumbnails'), /needs "work"/);
  assert.doesNotMatch(reader.seen.join(''), /LATER/);
});

test('acknowledgements that wait for a check are all carried out, also after a close', async () => {
  const { as, admin, cluster } = await start(3);
  const count = waitingPause * 4;
  for (let i = 1; i < count; i++) admin.publish('orders.eu.1');
  await as('eu').consumer('ORDERS', 'mine', eu);
  const messages = await as('eu').fetch('ORDERS', 'mine', count);
  assert.equal(messages.length, count);
  const fresh = as('eu');
  for (const { reply } of messages) fresh.publish(reply, '+ACK');
  await fresh.flush();
  const last = as('eu');
  await admin.store('orders.eu.2');
  last.publish((await admin.fetch('ORDERS', 'mine'))[0]!.reply, '+ACK');
  last.close();
  await cluster.sleep(1000);
  assert.equal((await admin.api('CONSUMER.INFO.ORDERS.mine')).num_ack_pending, 0);
});
