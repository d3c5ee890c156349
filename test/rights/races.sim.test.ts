/** What changes between the check of a removal and the removal does not cost a denied message. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertRefused, startWorld, type User } from './world.ts';

const users = { app: 'subscribe: { deny: "hr.>" }' };

/** Afterwards only the messages of the stream tell that it has a denied subject. */
async function storeFormer(admin: User, more: object, before = async () => {}): Promise<void> {
  await admin.api('STREAM.CREATE.S', { name: 'S', subjects: ['hr.>'], ...more });
  await before();
  await admin.store('hr.pay');
  await admin.api('STREAM.UPDATE.S', { name: 'S', subjects: ['shop.>'], ...more });
}

const countIn = async (admin: User): Promise<number> =>
  (await admin.api('STREAM.INFO.S')).state.messages;

test('a stream that cannot tell its subjects for the moment is not deleted', async () => {
  const { admin, as, cluster } = await startWorld(users, 3);
  await storeFormer(admin, {});
  const holder = await cluster.leaderOf('S');
  await holder.stop();
  await cluster.metaLeader();
  const [app, other] = [as('app'), as('a')];
  const response = await app.tryApi('STREAM.DELETE.S');
  assert.ok(response.error?.code >= 500, JSON.stringify(response));
  await holder.start();
  await cluster.leaderOf('S');
  assert.equal(await countIn(other), 1);
});

test('a purge that waits for its check is decided again after a reload', async () => {
  const { admin, as, cluster } = await startWorld({ app: 'subscribe: { deny: "other.>" }' }, 3);
  await storeFormer(admin, {});
  const holder = await cluster.leaderOf('S');
  const node = cluster.others(holder)[0]!;
  const app = as('app', node);
  await cluster.sleep(500);
  holder.pause();
  const purged = app.tryApi('STREAM.PURGE.S');
  await cluster.sleep(100);
  node.config = node.config.replace('other.>', 'hr.>');
  await node.reload();
  holder.resume();
  assertRefused(await purged);
  assert.equal(await countIn(admin), 1);
});

test('deleting a consumer does not use up a message on a former subject', async () => {
  const { admin, as } = await startWorld(users);
  await storeFormer(admin, { retention: 'interest' }, () => admin.consumer('S', 'c'));
  for (const verb of ['DELETE', 'RESET'])
    assertRefused(await as('app').tryApi(`CONSUMER.${verb}.S.c`));
  assert.equal(await countIn(admin), 1);
});

test('a server without JetStream checks acknowledgements, and a worker does not wait for that', async () => {
  const { admin, as, cluster } = await startWorld(users, 3);
  const node = cluster.add();
  node.config = node.config.replace(/^jetstream \{[^}]*\}/m, '');
  await node.start();
  await admin.api('STREAM.CREATE.S', {
    name: 'S',
    subjects: ['hr.>', 'shop.>'],
    retention: 'workqueue',
  });
  for (const name of ['hr', 'shop']) {
    await admin.consumer('S', name, { filter_subject: `${name}.>` });
    await admin.store(`${name}.job`);
  }
  await cluster.sleep(3000);
  const app = as('app', node);
  assert.equal(await app.ack((await admin.fetch('S', 'hr'))[0]!), false);
  const job = await app.next('S', 'shop');
  const requests = admin.collect('$JS.API.>');
  await cluster.sleep(100);
  assert.ok(await app.ack(job!));
  await cluster.sleep(100);
  assert.deepEqual(requests, []);
  const { state } = await admin.api('STREAM.INFO.S', { subjects_filter: '>' });
  assert.deepEqual(state.subjects, { 'hr.job': 1 });
});
