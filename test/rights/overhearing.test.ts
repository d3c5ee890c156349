/** A user with denials does not get denied messages from the requests and responses of other users. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertRefused, startWorld, textOf, type User } from './world.ts';

const users = {
  app: 'subscribe: { deny: "hr.>" }',
  plain: 'subscribe: { deny: "$SYS.>" }',
};

test('a stream of the user does not store the responses in the inbox of another user', async () => {
  const { admin, as } = await startWorld(users);
  const app = as('app');
  await admin.api('STREAM.CREATE.ALL', { name: 'ALL', subjects: ['hr.pay'] });
  await admin.store('hr.pay', 'SALARY');
  const token = admin.inbox.slice('_INBOX.'.length);
  const create = (user: User, subject: string) =>
    user.tryApi('STREAM.CREATE.X', { name: 'X', subjects: [subject], no_ack: true });
  const created = await create(app, `*.${token}.>`);
  await admin.api('STREAM.MSG.GET.ALL', { seq: 1 });
  const { message } = await app.tryApi('STREAM.MSG.GET.X', { seq: 1 });
  assert.doesNotMatch(atob(message?.data ?? ''), /hr\.pay/);
  assertRefused(created, /would store the responses/);
  assertRefused(await create(app, '*.*.1'), /would store the responses/);
  assert.equal((await create(as('plain'), '*.orders.>')).error, undefined);
});

test('a stream on "*.orders.>" is allowed, and shows no denied message that it has caught', async () => {
  const { admin, as, cluster } = await startWorld({ app: 'subscribe: { deny: "payroll" }' });
  const app = as('app');
  await admin.api('STREAM.CREATE.ALL', { name: 'ALL', subjects: ['payroll'], allow_direct: true });
  await admin.store('payroll', 'SALARY');
  const config = { name: 'X', subjects: ['*.orders.>'], no_ack: true, allow_direct: true };
  await app.api('STREAM.CREATE.X', config);
  await app.request('$JS.API.DIRECT.GET.ALL', { seq: 1 });
  app.publish('$JS.API.DIRECT.GET.ALL', { seq: 1 }, {}, '_INBOX.orders.own');
  admin.publish('$JS.API.DIRECT.GET.ALL', { seq: 1 }, {}, '_INBOX.orders.other');
  await cluster.sleep(100);
  const get = (user: User, last_by_subj: string) =>
    user.request('$JS.API.DIRECT.GET.X', { last_by_subj, no_hdr: true });
  assert.equal(textOf(await get(admin, '_INBOX.orders.own')), '');
  assert.equal(textOf(await get(admin, '_INBOX.orders.other')), 'SALARY');
  assertRefused(await get(app, '_INBOX.orders.other'));
  assertRefused(await app.tryApi('STREAM.SNAPSHOT.X', { deliver_subject: 'backup' }));
  assert.doesNotMatch(app.seen.join(''), /SALARY/);
});

test('the user does not receive the archive that another user restores', async () => {
  const { admin, as, cluster } = await startWorld(users);
  const [app, plain] = [as('app'), as('plain')];
  const config = { name: 'ALL', subjects: ['hr.>'] };
  const { deliver_subject } = await admin.api('STREAM.RESTORE.ALL', { config, state: {} });
  for (const subject of ['>', '$JS.SNAPSHOT.>', deliver_subject]) app.collect(subject);
  const chunks = plain.collect(deliver_subject);
  await cluster.sleep(100);
  await admin.request(deliver_subject, 'SALARY');
  await cluster.sleep(100);
  assert.doesNotMatch(app.seen.join(''), /SALARY/);
  assert.deepEqual(chunks.map(textOf), ['SALARY']);
});
