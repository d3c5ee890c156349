import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allowedMs } from '../../src/rights/connection-guard.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { accountsWith, assertRefused, startWorld, textOf, User } from './world.ts';

const users = {
  app: 'subscribe: { deny: "hr.>" }',
  listed: 'subscribe: "_INBOX.>"',
  writer: 'publish: { deny: "pay.>" }',
};
const byRule = /subscribe: \{ deny: "hr\.>" \}/;

async function start(servers = 1) {
  const world = await startWorld(users, servers);
  const { admin, cluster } = world;
  const common = { allow_direct: true, num_replicas: servers };
  await admin.api('STREAM.CREATE.ALL', {
    name: 'ALL',
    subjects: ['hr.>', 'shop.>'],
    allow_msg_schedules: true,
    ...common,
  });
  await admin.api('STREAM.CREATE.NEWS', { name: 'NEWS', subjects: ['news.>'], ...common });
  await admin.store('hr.pay', 'SALARY');
  await admin.store('shop.order', 'ORDER');
  await admin.store('news.today', 'NEWS');
  await cluster.sleep(500);
  return { ...world, app: world.as('app', cluster.running.at(-1)) };
}

for (const servers of [1, 3]) {
  const where = servers === 1 ? 'on one server' : 'in a cluster';

  test(`no get returns a denied message ${where}`, async () => {
    const { app } = await start(servers);
    const direct = (body: object | string, rest = '') =>
      app.request(`$JS.API.DIRECT.GET.ALL${rest}`, body);
    for (const body of [
      { seq: 1 },
      { last_by_subj: 'hr.pay' },
      { next_by_subj: '*.pay' },
      { SEQ: 1 },
    ]) {
      assertRefused(await app.tryApi('STREAM.MSG.GET.ALL', body), byRule);
      assertRefused(await direct(body), byRule);
    }
    for (const body of [{ seq: 1, batch: 9 }, { multi_last: ['>'] }, { seq: 1, no_hdr: true }])
      assertRefused(await direct(body), byRule);
    assert.equal(textOf(await direct('', '.shop.order')), 'ORDER');
    assertRefused(await direct('', '.hr.pay'), byRule);
    assertRefused(await direct('', '.*.pay'), byRule);
    assert.equal(textOf(await direct({ seq: 2 })), 'ORDER');
    assert.equal(textOf(await direct({ multi_last: ['shop.>'] })), 'ORDER');
    assert.equal((await app.api('STREAM.MSG.GET.ALL', { seq: 2 })).message.subject, 'shop.order');
    assert.equal((await app.tryApi('STREAM.MSG.GET.ALL', { seq: 9 })).error.err_code, 10037);
    const info = await app.api('STREAM.INFO.ALL', { subjects_filter: '>' });
    assert.deepEqual([info.total, info.state.subjects], [1, { 'shop.order': 1 }]);
    assertRefused(await app.tryApi('STREAM.SNAPSHOT.ALL', { deliver_subject: 'backup' }), byRule);
    await app.api('STREAM.SNAPSHOT.NEWS', { deliver_subject: 'backup' });
    for (const action of ['send', 'add_queues']) {
      const tnatsd_recovery = { action, server: 'n1', deliver_subject: 'backup' };
      assertRefused(await app.tryApi('STREAM.RESTORE.ALL', { tnatsd_recovery }), /without denials/);
    }
  });

  test(`a consumer that reaches a denied subject is refused, and loses nothing, ${where}`, async () => {
    const { admin, app } = await start(servers);
    for (const more of [{}, { filter_subject: '*.pay' }, { filter_subjects: ['shop.>', 'hr.x'] }])
      assertRefused(await app.tryConsumer('ALL', 'mine', more), byRule);
    await admin.consumer('ALL', 'shared', { max_deliver: 1 });
    assertRefused(await app.next('ALL', 'shared'), byRule);
    assertRefused(await app.request('$JS.ACK.ALL.shared.1.1.1.1.1', '+NXT'), byRule);
    assert.equal(textOf((await admin.fetch('ALL', 'shared'))[0]), 'SALARY');
    await app.consumer('ALL', 'shop', { filter_subject: 'shop.>' });
    await app.consumer('NEWS', 'unfiltered');
    const [order] = await app.fetch('ALL', 'shop');
    assert.equal(textOf(order), 'ORDER');
    assert.ok(await app.ack(order!));
    assert.equal(textOf((await app.fetch('NEWS', 'unfiltered'))[0]), 'NEWS');
    assert.match((await app.next('NEWS', 'missing'))?.header ?? '503', /503/);
  });

  test(`a consumer that changes under a worker delivers nothing denied, and says so, ${where}`, async () => {
    const { admin, app, cluster } = await start(servers);
    const config = { deliver_policy: 'new', ack_wait: 1e9 };
    await admin.consumer('ALL', 'work', { ...config, filter_subject: 'shop.>' });
    assert.deepEqual(await app.fetch('ALL', 'work'), []);
    await admin.consumer('ALL', 'work', config);
    await admin.store('hr.bonus', 'BONUS');
    assertRefused(await app.next('ALL', 'work'), byRule);
    assertRefused(await app.next('ALL', 'work'), /has subjects/);
    await cluster.sleep(1500);
    assert.equal(textOf((await admin.fetch('ALL', 'work'))[0]), 'BONUS');
    assert.doesNotMatch(app.seen.join(''), /BONUS|hr\.bonus/);
  });

  test(`the push consumer of another user delivers nothing denied ${where}`, async () => {
    const { admin, app, cluster } = await start(servers);
    app.collect('feed');
    await app.flush();
    await admin.consumer('ALL', 'push', { deliver_subject: 'feed' });
    await cluster.sleep(1000);
    assert.doesNotMatch(app.seen.join(''), /SALARY|hr\.pay/);
    assert.match(app.errors.join(), /Permissions Violation for Subscription to "feed": a consumer/);
  });
}

test('a remembered allowance ends when the consumer has changed', async () => {
  const { admin, app, cluster } = await start();
  await admin.consumer('ALL', 'work', { deliver_policy: 'new', filter_subject: 'shop.>' });
  assert.match((await app.next('ALL', 'work'))!.header, /408/);
  const asked = async (): Promise<number> => (await admin.api('INFO')).api.total;
  const before = await asked();
  for (let i = 0; i < 5; i++) await app.next('ALL', 'work');
  assert.equal(await asked(), before + 1);
  await admin.consumer('ALL', 'work', { deliver_policy: 'new' });
  await cluster.sleep(allowedMs);
  assertRefused(await app.next('ALL', 'work'), /has subjects/);
});

test('no stream that the user sets up copies or renames a denied message', async () => {
  const { app, admin } = await start();
  const create = (more: object) => app.tryApi('STREAM.CREATE.X', { name: 'X', ...more });
  const renamed = [{ src: '>', dest: 'copy.>' }];
  for (const more of [
    { mirror: { name: 'ALL' } },
    { sources: [{ name: 'NEWS' }, { name: 'ALL', filter_subject: '*.pay' }] },
    { sources: [{ name: 'ALL', subject_transforms: renamed }] },
    { subjects: ['hr.pay'], subject_transform: renamed[0] },
  ])
    assertRefused(await create(more), byRule);
  assertRefused(await create({ subjects: ['_INBOX.>'] }), /responses/);
  const { config } = await admin.api('STREAM.INFO.ALL');
  assertRefused(
    await app.tryApi('STREAM.UPDATE.ALL', { ...config, republish: renamed[0] }),
    byRule,
  );
  const schedule = { 'Nats-Schedule': '@every 1s', 'Nats-Schedule-Target': 'shop.copy' };
  const headers = { ...schedule, 'Nats-Schedule-Source': 'hr.pay' };
  assertRefused(await app.ask('shop.timer', '', { headers }), byRule);
  await app.store('shop.timer', '', {
    headers: { ...headers, 'Nats-Schedule-Source': 'shop.order' },
  });

  // What another user has set up may stay.
  await admin.api('STREAM.UPDATE.ALL', { ...config, republish: renamed[0] });
  await app.api('STREAM.UPDATE.ALL', { ...config, republish: renamed[0], description: 'kept' });
  const sources = [{ name: 'NEWS' }, { name: 'ALL', filter_subject: 'shop.>' }];
  assert.equal((await create({ sources })).error, undefined);
  await app.consumer('X', 'all');
});

test('a denial covers mirrors, former subjects, dead letters and the streams of MQTT', async () => {
  const { app, admin, cluster } = await start();
  await admin.api('STREAM.CREATE.COPY', { name: 'COPY', mirror: { name: 'ALL' } });
  assertRefused(await app.tryConsumer('COPY', 'c'), byRule);
  await admin.api('STREAM.CREATE.DLQ', { name: 'DLQ', subjects: ['_DLQ.>', '$MQTT.rmsgs.>'] });
  await admin.consumer('ALL', 'work', { metadata: { 'tnatsd.dead_letter': 'all' } });
  for (const message of await admin.fetch('ALL', 'work', 2)) admin.publish(message.reply, '+TERM');
  await cluster.sleep(1000);
  await admin.store('$MQTT.rmsgs.hr.pay', 'SALARY');
  for (const seq of [1, 3]) assertRefused(await app.tryApi('STREAM.MSG.GET.DLQ', { seq }), byRule);
  assert.equal(
    (await app.api('STREAM.MSG.GET.DLQ', { seq: 2 })).message.subject,
    '_DLQ.ALL.work.shop.order',
  );
  await app.consumer('DLQ', 'c');
  assertRefused(await app.next('DLQ', 'c'), byRule);
  assertRefused(await app.tryConsumer('DLQ', 'push', { deliver_subject: 'feed' }), byRule);

  const { config } = await admin.api('STREAM.INFO.ALL');
  await admin.api('STREAM.UPDATE.ALL', { ...config, subjects: ['shop.>'] });
  await app.consumer('ALL', 'former');
  assertRefused(await app.next('ALL', 'former'), byRule);
  const { total, state } = await app.api('STREAM.INFO.ALL', { subjects_filter: '>' });
  assert.deepEqual([total, state.subjects], [1, { 'shop.order': 1 }]);
  assertRefused(await app.tryApi('STREAM.SNAPSHOT.ALL', { deliver_subject: 'backup' }), byRule);
  await admin.api('STREAM.PURGE.ALL', { filter: 'hr.>' });
  await app.api('STREAM.SNAPSHOT.ALL', { deliver_subject: 'backup' });
});

test('a subscription to everything overhears no denied message', async () => {
  const { app, admin } = await start();
  app.collect('>');
  await app.flush();
  await app.tryApi('STREAM.MSG.GET.ALL', { seq: 1 });
  await app.request('$JS.API.DIRECT.GET.ALL', { seq: 1 });
  await admin.api('STREAM.MSG.GET.ALL', { seq: 1 });
  await admin.request('$JS.API.DIRECT.GET.ALL', { seq: 1 });
  await admin.api('STREAM.INFO.ALL', { subjects_filter: '>' });
  await admin.consumer('ALL', 'c');
  assert.equal((await admin.fetch('ALL', 'c', 2)).length, 2);
  await app.flush();
  assert.match(app.seen.join(''), /ORDER/);
  assert.doesNotMatch(app.seen.join(''), new RegExp(`SALARY|${btoa('SALARY')}|hr\\.pay`));
});

test('a denied publish cannot be passed through a stream', async () => {
  const { admin, as } = await start();
  const writer = as('writer');
  const payments = admin.collect('pay.>');
  const denied = /publish: \{ deny: "pay\.>" \}/;
  const create = (more: object) =>
    writer.tryApi('STREAM.CREATE.X', { name: 'X', subjects: ['x.*'], ...more });
  for (const more of [
    { republish: { src: '>', dest: 'pay.>' } },
    { republish: { src: 'x.*', dest: '{{wildcard(1)}}.now' } },
    { subject_transform: { src: 'x.*', dest: '{{split(1,-)}}' } },
    { sources: [{ name: 'NEWS', subject_transforms: [{ src: '>', dest: 'pay.>' }] }] },
    { sources: [{ name: 'NEWS', external: { api: 'pay' } }] },
  ])
    assertRefused(await create(more), denied);
  assertRefused(await writer.tryConsumer('NEWS', 'c', { deliver_subject: 'pay.now' }), denied);
  assertRefused(
    await writer.tryApi('STREAM.SNAPSHOT.NEWS', { deliver_subject: 'pay.now' }),
    denied,
  );
  assertRefused(await writer.tryApi('STREAM.RESTORE.X', { config: { name: 'X' } }), denied);
  const headers = { 'Nats-Schedule': '@every 1s', 'Nats-Schedule-Target': 'pay.now' };
  assertRefused(await writer.ask('shop.timer', '', { headers }), denied);
  assertRefused(await writer.ask('$MQTT.msgs.pay.now'), denied);
  await writer.request('$JS.API.DIRECT.GET.NEWS.news.today');
  writer.publish('$JS.API.DIRECT.GET.NEWS.news.today', '', {}, 'pay.now');
  await writer.flush();
  assert.match(writer.errors.join(), /the reply subject "pay.now" is denied/);
  assert.equal((await create({ republish: { src: '>', dest: 'seen.>' } })).error, undefined);
  assert.deepEqual(payments, []);
});

test('a list of allowed subjects keeps its meaning', async () => {
  const listed = (await start()).as('listed');
  assert.equal(textOf(await listed.request('$JS.API.DIRECT.GET.ALL', { seq: 1 })), 'SALARY');
  await listed.consumer('ALL', 'c');
  assert.equal(textOf((await listed.fetch('ALL', 'c'))[0]), 'SALARY');
});

test('a denial holds for an API that is imported under another prefix', async () => {
  const accounts = accountsWith(
    {},
    'exports: [{ service: "$JS.API.>", response_type: stream }]',
  ).replace(
    '  SYS {',
    `B { imports: [{ service: { account: A, subject: "$JS.API.>" }, to: "from.a.>" }]
       users: [{ user: app, password: app, permissions: { ${users.app} } }] }\nSYS {`,
  );
  const cluster = await SimJsCluster.alone({ accounts });
  const [admin, app] = [new User(cluster, 'a'), new User(cluster, 'app')];
  await admin.api('STREAM.CREATE.ALL', { name: 'ALL', subjects: ['hr.>', 'shop.>'] });
  await admin.api('STREAM.CREATE.NEWS', { name: 'NEWS' });
  await admin.store('hr.pay', 'SALARY');
  await admin.store('shop.order', 'ORDER');
  assertRefused(await app.ask('from.a.STREAM.MSG.GET.ALL', { seq: 1 }), byRule);
  assert.equal((await app.ask('from.a.STREAM.MSG.GET.ALL', { seq: 2 })).message.seq, 2);
  const create = (stream: string) =>
    app.ask(`from.a.CONSUMER.CREATE.${stream}`, { stream_name: stream, config: {} });
  assertRefused(await create('ALL'), byRule);
  assert.equal((await create('NEWS')).error, undefined);
});
