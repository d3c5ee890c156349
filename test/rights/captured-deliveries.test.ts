/** A stream that listens on the deliver subject of a consumer stores the messages under their own subjects. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertRefused, startWorld } from './world.ts';

const users = {
  app: 'subscribe: { deny: "hr.>" }',
  plain: 'subscribe: { deny: "$SYS.>" }',
  writer: 'publish: { deny: "pay.>" }',
  tmp: 'streams: { TMP: { manage: "tmp.>" }, ALL: { write: "shop.eu" } }',
};

async function start() {
  const world = await startWorld(users);
  await world.admin.api('STREAM.CREATE.ALL', {
    name: 'ALL',
    subjects: ['hr.>', 'pay.>', 'shop.>'],
  });
  return world;
}

test('a stream of the user does not rename the denied messages that a consumer pushes to it', async () => {
  const { admin, as, cluster } = await start();
  const app = as('app');
  const everything = { src: '>', dest: 'copy.>' };
  app.collect('copy.>');
  await app.api('STREAM.CREATE.X', { name: 'X', subjects: ['feed'], republish: everything });
  await admin.consumer('ALL', 'push', { deliver_subject: 'feed' });
  await admin.store('hr.pay', 'SALARY');
  await cluster.sleep(1000);
  assert.doesNotMatch(app.seen.join(''), /SALARY/);
  assertRefused(await app.tryApi('STREAM.MSG.GET.X', { seq: 1 }));
  await as('plain').api('STREAM.CREATE.Y', { name: 'Y', republish: everything });
});

test('a consumer does not store messages under subjects that its user may not publish to', async () => {
  const { admin, as, cluster } = await start();
  const [writer, tmp] = [as('writer'), as('tmp')];
  await admin.store('pay.now', 'PAYMENT');
  await writer.api('STREAM.CREATE.COPY', { name: 'COPY', mirror: { name: 'ALL' } });
  await writer.consumer('COPY', 'pull');
  assert.equal((await writer.fetch('COPY', 'pull')).length, 1);
  await writer.fetch('COPY', 'pull');
  await admin.store('pay.later', 'PAYMENT');
  writer.publish('$JS.API.CONSUMER.MSG.NEXT.COPY.pull', '', {}, 'shop.eu');
  await cluster.sleep(1000);
  const { state } = await admin.api('STREAM.INFO.ALL', { subjects_filter: 'pay.>' });
  assert.deepEqual(state.subjects, { 'pay.later': 1, 'pay.now': 1 });
  const reason = /a stream listens on "shop\.eu"/;
  assert.match(writer.errors.join(), reason);
  assertRefused(await writer.tryConsumer('COPY', 'push', { deliver_subject: 'shop.eu' }), reason);
  await writer.consumer('COPY', 'push', { deliver_subject: 'feed' });

  const subject_transform = { src: 'tmp.>', dest: 'pay.>' };
  await tmp.api('STREAM.CREATE.TMP', { name: 'TMP', subjects: ['tmp.>'], subject_transform });
  assertRefused(await tmp.tryConsumer('TMP', 'push', { deliver_subject: 'shop.eu' }), reason);
});
