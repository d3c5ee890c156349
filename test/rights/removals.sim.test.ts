/** A message on a denied subject stays, however a user tries to remove it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertRefused, startWorld, type User } from './world.ts';

const users = {
  blind: 'subscribe: { deny: "hr.>" }',
  mute: 'publish: { deny: "hr.>" }',
  manager: 'streams: { ALL: manage }, publish: "shop.>", subscribe: { deny: "hr.>" }',
  tmp: 'streams: { "TMP_*": { manage: "tmp.>" } }',
  voter: 'streams: { VOTES: { write: "votes.>" } }',
  teller: 'streams: { VOTES: { write: "votes.>", read: "votes.>" } }',
};
const rollup = (kind: string) => ({ headers: { 'Nats-Rollup': kind } });

async function start(servers = 1, more: object = {}) {
  const world = await startWorld(users, servers);
  const { admin, cluster } = world;
  const { config } = await admin.api('STREAM.CREATE.ALL', {
    name: 'ALL',
    subjects: ['hr.>', 'shop.>', 'tmp.log'],
    allow_rollup_hdrs: true,
    num_replicas: servers,
    ...more,
  });
  await admin.store('hr.pay', 'SALARY');
  await cluster.sleep(500);
  const isKept = async (): Promise<boolean> =>
    (await admin.tryApi('STREAM.MSG.GET.ALL', { seq: 1 })).message !== undefined;
  return { ...world, config, isKept };
}

for (const servers of [1, 3]) {
  for (const isFormer of [false, true]) {
    test(`deletes, purges, limits and rollups spare denied ${isFormer ? 'former ' : ''}subjects on ${servers} servers`, async () => {
      const { admin, as, cluster, isKept, config: first } = await start(servers);
      const config = isFormer ? { ...first, subjects: ['shop.>'] } : first;
      await admin.api('STREAM.UPDATE.ALL', config);
      for (const name of ['blind', 'mute', 'manager']) {
        const user = as(name, cluster.running.at(-1));
        for (const [subject, body] of [
          ['PURGE', ''],
          ['PURGE', { filter: '*.pay' }],
          ['PURGE', { seq: 2 }],
          ['MSG.DELETE', { seq: 1 }],
          ['DELETE', ''],
          ['UPDATE', { ...config, max_msgs: 1 }],
          ['UPDATE', { ...config, max_age: 2e11 }],
          ['UPDATE', { ...config, retention: 'interest' }],
        ] as const)
          assertRefused(await user.tryApi(`STREAM.${subject}.ALL`, body), /deny: "hr\.>"/);
        assertRefused(await user.ask('shop.order', '', rollup('all')), /deny: "hr\.>"/);
        await user.api('STREAM.MSG.DELETE.ALL', { seq: await user.store('shop.order') });
        await user.store('shop.order', '', rollup('sub'));
        assert.equal((await user.api('STREAM.PURGE.ALL', { filter: 'shop.>' })).purged, 1);
        await user.api('STREAM.UPDATE.ALL', { ...config, description: name });
      }
      assert.ok(await isKept());
    });
  }
}

test('a rollup needs "manage" on the stream that stores it, also if another stream passes it on', async () => {
  const { as, isKept } = await start();
  const tmp = as('tmp');
  assertRefused(await tmp.ask('tmp.log', '', rollup('all')), /"manage" on the stream "ALL"/);
  const config = { name: 'TMP_1', subjects: ['tmp.own'], allow_rollup_hdrs: true };
  const republish = { src: 'tmp.own', dest: 'tmp.log' };
  assertRefused(await tmp.tryApi('STREAM.CREATE.TMP_1', { ...config, republish }), /"ALL"/);
  await tmp.api('STREAM.CREATE.TMP_1', config);
  await tmp.store('tmp.own', '', rollup('all'));
  assert.ok(await isKept());
});

test('a rollup does not replace the denied subject that a transform gives it', async () => {
  const { as, isKept } = await start(1, { subject_transform: { src: 'shop.pay', dest: 'hr.pay' } });
  assertRefused(await as('mute').ask('shop.pay', '', rollup('sub')), /deny: "hr\.>"/);
  assert.ok(await isKept());
});

test('the messages behind a rollup that waits for its check keep their order', async () => {
  const { admin, as, cluster } = await start(3);
  await admin.api('STREAM.CREATE.N', { name: 'N', subjects: ['n.*'], allow_rollup_hdrs: true });
  await cluster.sleep(500);
  const user = as('blind');
  for (let i = 0; i < 300; i++) user.publish('n.a', `${i}`, i % 100 === 10 ? rollup('all') : {});
  assert.equal(await user.store('n.b'), 301);
  const { state } = await admin.api('STREAM.INFO.N');
  assert.deepEqual([state.first_seq, state.messages], [211, 91]);
});

for (const retention of ['workqueue', 'interest']) {
  test(`no consumer uses up a denied message with the retention "${retention}"`, async () => {
    const { admin, as, cluster } = await startWorld(users);
    await admin.api('STREAM.CREATE.Q', { name: 'Q', subjects: ['hr.>', 'shop.>'], retention });
    for (const name of ['hr', 'shop']) {
      await admin.consumer('Q', name, { filter_subject: `${name}.>` });
      await admin.store(`${name}.job`);
    }
    const [job] = await admin.fetch('Q', 'hr');
    const blind = as('blind');
    assert.equal(await blind.ack(job!), false);
    for (const verb of ['DELETE', 'RESET'])
      assertRefused(await blind.tryApi(`CONSUMER.${verb}.Q.hr`));
    assertRefused(await blind.tryConsumer('Q', 'hr', { filter_subject: 'shop.other' }));
    assert.ok(await blind.ack((await blind.fetch('Q', 'shop'))[0]!));
    await cluster.sleep(100);
    const { state } = await admin.api('STREAM.INFO.Q', { subjects_filter: '>' });
    assert.deepEqual(state.subjects, { 'hr.job': 1 });
    // A worker need not be allowed to publish its jobs.
    assert.ok(await as('mute').ack(job!));
  });
}

test('who may not read a counter adds to it without learning its value', async () => {
  const { admin, as } = await startWorld(users);
  await admin.api('STREAM.CREATE.VOTES', {
    name: 'VOTES',
    subjects: ['votes.>', 'hr.>'],
    subject_transform: { src: 'votes.boss', dest: 'hr.boss' },
    allow_msg_counter: true,
  });
  const add = (user: User, subject: string) =>
    user.ask(subject, '', { headers: { 'Nats-Incr': '+1' } });
  assert.deepEqual(await add(as('voter'), 'votes.yes'), { stream: 'VOTES', seq: 1 });
  assert.equal((await add(as('teller'), 'votes.yes')).val, '2');
  assert.equal((await add(as('blind'), 'votes.yes')).val, '3');
  assert.deepEqual(await add(as('blind'), 'hr.boss'), { stream: 'VOTES', seq: 4 });
  assert.deepEqual(await add(as('blind'), 'votes.boss'), { stream: 'VOTES', seq: 5 });
  assert.equal((await add(admin, 'hr.boss')).val, '3');
});
