/** A denial that matches nothing stored refuses nothing, and makes the server ask nothing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { accountsWith, assertRefused, startWorld, textOf, User } from './world.ts';

const users = { system: 'subscribe: { deny: "$SYS.>" }', hr: 'subscribe: { deny: "hr.>" }' };

for (const [name, rule] of Object.entries(users)) {
  for (const servers of [1, 3]) {
    test(`with ${rule}, the server sends no request of its own on ${servers} servers`, async () => {
      const { admin, as, cluster } = await startWorld(users, servers);
      await admin.api('STREAM.CREATE.S', { name: 'S', subjects: ['s.>'], allow_direct: true });
      await admin.store('s.1', 'ONE');
      const requests = admin.collect('$JS.API.>');
      await cluster.sleep(5000);
      const user = as(name, cluster.running.at(-1));
      await user.consumer('S', 'c');
      assert.ok(await user.ack((await user.next('S', 'c'))!));
      await user.api('STREAM.MSG.GET.S', { seq: 1 });
      await user.api('STREAM.INFO.S', { subjects_filter: '>' });
      for (const body of [{ seq: 1 }, { seq: 1, batch: 5 }, { multi_last: ['>'] }])
        assert.equal(textOf(await user.request('$JS.API.DIRECT.GET.S', body)), 'ONE');
      await user.api('CONSUMER.DELETE.S.c');
      await admin.flush();
      assert.equal(requests.length, 8);
      for (const { reply } of requests) assert.ok(reply.startsWith(user.inbox), reply);
    });
  }

  test(`with ${rule}, an origin may be missing, offline or read through a named consumer`, async () => {
    const { admin, as } = await startWorld(users);
    await admin.api('STREAM.CREATE.S', { name: 'S', subjects: ['s.>'] });
    for (const [stream, more] of Object.entries({
      LATER: { sources: [{ name: 'NOT_YET' }] },
      OFFLINE: { mirror: { name: 'EDGE', external: { api: '$JS.edge.API' } } },
      NAMED: { sources: [{ name: 'S', consumer: { name: 'feed', deliver_subject: 'feed' } }] },
    })) {
      await as(name).api(`STREAM.CREATE.${stream}`, { name: stream, ...more });
      await as(name).consumer(stream, 'c');
      await as(name).api(`STREAM.DELETE.${stream}`);
    }
  });

  test(`with ${rule}, an import of only the requests about consumers is enough`, async () => {
    const exports = 'exports: [{ service: "$JS.API.CONSUMER.>", response_type: stream }]';
    const accounts = accountsWith({}, exports).replace(
      '  SYS {',
      () => `B { imports: [{ service: { account: A, subject: "$JS.API.CONSUMER.>" }, to: "a.CONSUMER.>" }]
       users: [{ user: app, password: app, permissions: { ${rule} } }] }\nSYS {`,
    );
    const cluster = await SimJsCluster.alone({ accounts });
    const [admin, app] = [new User(cluster, 'a'), new User(cluster, 'app')];
    await admin.api('STREAM.CREATE.S', { name: 'S' });
    await admin.store('S', 'ONE');
    const body = { stream_name: 'S', config: { ack_policy: 'explicit' } };
    assert.equal((await app.ask('a.CONSUMER.CREATE.S.c', body)).error, undefined);
    assert.equal(textOf(await app.request('a.CONSUMER.MSG.NEXT.S.c')), 'ONE');
  });
}

test('a list of subjects may have several pages, with and without denied ones', async () => {
  const { admin, as } = await startWorld(users);
  const config = { name: 'S', subjects: ['s.>'], storage: 'memory' };
  await admin.api('STREAM.CREATE.S', config);
  for (let i = 0; i <= 100_000; i++) admin.publish(`s.${i}`);
  await admin.store('s.last');
  const list = async (name: string): Promise<unknown[]> => {
    const { total, state } = await as(name).api('STREAM.INFO.S', {
      subjects_filter: '>',
      offset: 100_000,
    });
    return [total, Object.keys(state.subjects).length];
  };
  assert.deepEqual(await list('system'), [100_002, 2]);
  await admin.api('STREAM.UPDATE.S', { ...config, subjects: ['hr.>', 's.>'] });
  await admin.store('hr.pay');
  assert.deepEqual(await list('hr'), [100_002, 2]);
});

test('a worker with a denial gets the dead letters of another stream', async () => {
  const { admin, as, cluster } = await startWorld(users);
  await admin.api('STREAM.CREATE.S', { name: 'S' });
  await admin.api('STREAM.CREATE.DLQ', { name: 'DLQ', subjects: ['_DLQ.S.>'] });
  await admin.consumer('S', 'work', { metadata: { 'tnatsd.dead_letter': 'all' } });
  await admin.consumer('DLQ', 'repair');
  await admin.store('S', 'POISON');
  admin.publish((await admin.next('S', 'work'))!.reply, '+TERM');
  await cluster.sleep(1000);
  assert.equal(textOf(await as('hr').next('DLQ', 'repair')), 'POISON');
  await as('hr').api('STREAM.PURGE.DLQ');
});

test('the denial of a protocol holds for a stream that names its subjects, and for no other', async () => {
  const { admin, as } = await startWorld(users);
  const user = as('system');
  await admin.api('STREAM.CREATE.EVENTS', {
    name: 'EVENTS',
    subjects: ['$SYS.events.>'],
    no_ack: true,
  });
  assertRefused(await user.tryConsumer('EVENTS', 'c'));
  assertRefused(await user.tryApi('STREAM.DELETE.EVENTS'));
  assertRefused(await user.tryApi('STREAM.CREATE.MORE', { name: 'MORE', subjects: ['$SYS.more'] }));
  await user.api('STREAM.CREATE.S', { name: 'S', subjects: ['*.orders.>'], no_ack: true });
  await user.consumer('S', 'c');
  const sources = [{ name: 'S', subject_transforms: [{ src: '>', dest: 'copy.>' }] }];
  await user.api('STREAM.CREATE.COPY', { name: 'COPY', sources });
});
