/** A message that is withheld from one user stays for the others, and does not disturb them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertRefused, startWorld, textOf } from './world.ts';

const users = { app: 'subscribe: { deny: ["hr.>", "_INBOX.*.secret"] }' };
const once = { deliver_policy: 'new', ack_wait: 1e9, max_deliver: 1 };
const layouts = [
  { where: 'on one server', servers: 1, replicas: 1 },
  { where: 'on another server', servers: 3, replicas: 1 },
  { where: 'with three replicas', servers: 3, replicas: 3 },
];

for (const { where, servers, replicas } of layouts) {
  async function start() {
    const { admin, as, cluster } = await startWorld(users, servers);
    const created = await admin.api('STREAM.CREATE.ALL', {
      name: 'ALL',
      subjects: ['hr.>', 'shop.>'],
      num_replicas: replicas,
    });
    const apart = cluster.running.find(({ name }) => name !== created.cluster?.leader);
    return { admin, as, cluster, app: as('app', apart) };
  }

  for (const deadLetters of ['none', 'all']) {
    test(`a withheld delivery does not count against max_deliver ${where}, dead letters: ${deadLetters}`, async () => {
      const { admin, as, app, cluster } = await start();
      await admin.api('STREAM.CREATE.DLQ', { name: 'DLQ', subjects: ['_DLQ.>'] });
      const config = { ...once, metadata: { 'tnatsd.dead_letter': deadLetters } };
      as('a').collect('_INBOX.>');
      await admin.consumer('ALL', 'work', { ...config, filter_subject: 'shop.>' });
      assert.deepEqual(await app.fetch('ALL', 'work'), []);
      await admin.consumer('ALL', 'work', config);
      await admin.store('hr.bonus', 'BONUS');
      assertRefused(await app.next('ALL', 'work'), /a consumer has sent/);
      await cluster.sleep(3000);
      assert.equal(textOf((await admin.fetch('ALL', 'work'))[0]), 'BONUS');
      await cluster.sleep(3000);
      assert.deepEqual(await admin.fetch('ALL', 'work'), []);
      const { state } = await admin.api('STREAM.INFO.DLQ');
      assert.equal(state.messages, deadLetters === 'all' ? 1 : 0);
    });
  }

  test(`a push consumer keeps a withheld message for a worker that joins later ${where}`, async () => {
    const { admin, app, cluster } = await start();
    app.collect('feed workers');
    await app.flush();
    const push = { deliver_subject: 'feed', deliver_group: 'workers' };
    await admin.consumer('ALL', 'push', { ...once, ...push });
    await admin.store('hr.bonus', 'BONUS');
    await cluster.sleep(5000);
    const taken: string[] = [];
    admin.subscribe('feed workers', (message) => {
      taken.push(textOf(message));
      admin.publish(message.reply, '+ACK');
    });
    await cluster.sleep(30_000);
    assert.deepEqual(taken, ['BONUS']);
    assert.doesNotMatch(app.seen.join(''), /BONUS/);
  });

  test(`the acknowledgement of a later message does not skip a withheld one ${where}`, async () => {
    const { admin, app, cluster } = await start();
    app.subscribe('feed', ({ reply }) => app.publish(reply, '+ACK'));
    await app.flush();
    await admin.consumer('ALL', 'push', { ack_policy: 'all', deliver_subject: 'feed' });
    await admin.store('hr.bonus', 'BONUS');
    await admin.store('shop.order', 'ORDER');
    await cluster.sleep(2000);
    assert.equal((await admin.api('CONSUMER.INFO.ALL.push')).ack_floor.stream_seq, 0);
    admin.subscribe('feed', ({ reply }) => admin.publish(reply, '+ACK'));
    await cluster.sleep(40_000);
    assert.equal((await admin.api('CONSUMER.INFO.ALL.push')).ack_floor.stream_seq, 2);
  });
}

test('a user who overhears inboxes does not make the pulls of others fail', async () => {
  const { admin, as } = await startWorld({ app: 'subscribe: { deny: "hr.>" }' });
  await admin.api('STREAM.CREATE.ALL', { name: 'ALL', subjects: ['hr.>'] });
  await admin.consumer('ALL', 'work');
  const app = as('app');
  app.collect('_INBOX.>');
  await app.flush();
  await admin.store('hr.pay', 'SALARY');
  await admin.store('hr.bonus', 'BONUS');
  assert.deepEqual((await admin.fetch('ALL', 'work', 2)).map(textOf), ['SALARY', 'BONUS']);
  assert.doesNotMatch(admin.seen.join(''), /permission denied/);
  assert.doesNotMatch(app.seen.join(''), /SALARY|BONUS/);
});
