/** A user with denials does not get denied messages from the requests and responses of other users. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startWorld, textOf } from './world.ts';

const users = {
  app: 'subscribe: { deny: "hr.>" }',
  plain: 'subscribe: { deny: "$SYS.>" }',
};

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
