/** What no request could tell is found when the message leaves for the user. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertRefused, startWorld, textOf } from './world.ts';

const users = {
  app: 'subscribe: { deny: "hr.>" }',
  device: 'streams: { ALL: read }, publish: "d.>", subscribe: "d.>"',
};
const secrets = new RegExp(`SALARY|${btoa('SALARY')}|hr\\.pay`);

async function start(servers = 1) {
  const world = await startWorld(users, servers);
  const config = { name: 'ALL', subjects: ['hr.>', 'shop.>'], allow_direct: true };
  await world.admin.api('STREAM.CREATE.ALL', config);
  await world.admin.store('shop.order', 'ORDER');
  await world.admin.store('hr.pay', 'SALARY');
  return { ...world, app: world.as('app', world.cluster.running.at(-1)) };
}

for (const servers of [1, 3]) {
  test(`a mirror that answers for its origin shows nothing denied on ${servers} servers`, async () => {
    const { admin, app, cluster } = await start(servers);
    await admin.api('STREAM.CREATE.COPY', {
      name: 'COPY',
      mirror: { name: 'ALL' },
      mirror_direct: true,
    });
    await cluster.sleep(5000);
    await admin.api('STREAM.UPDATE.ALL', { name: 'ALL', subjects: ['shop.>'] });
    await admin.api('STREAM.MSG.DELETE.ALL', { seq: 2 });
    const get = '$JS.API.DIRECT.GET.ALL';
    assert.equal(textOf(await admin.request(get, { seq: 2 })), 'SALARY');
    for (const inbox of [`${app.inbox}.a.b`, 'my.inbox']) {
      const responses = app.collect(inbox);
      for (const body of [
        { seq: 1, batch: 9 },
        { seq: 1, batch: 9, no_hdr: true },
        { multi_last: ['>'] },
      ]) {
        app.publish(get, body, {}, inbox);
        await cluster.sleep(200);
        const got = responses.splice(0);
        assert.equal(textOf(got[0]), 'ORDER');
        assert.equal(got[0]!.header === '', 'no_hdr' in body);
        assertRefused(got.find(({ header }) => header.includes(' 403 ')));
      }
    }
    assert.doesNotMatch(app.seen.join(''), secrets);
  });

  test(`the responses on the inbox prefix of another user are screened on ${servers} servers`, async () => {
    const { admin, app, cluster } = await start(servers);
    const [overheard, responses] = [app.collect('replies.>'), admin.collect('replies.admin')];
    await cluster.sleep(5000);
    for (const way of ['DIRECT.GET', 'STREAM.MSG.GET'])
      for (const seq of [1, 2]) admin.publish(`$JS.API.${way}.ALL`, { seq }, {}, 'replies.admin');
    await cluster.sleep(200);
    assert.deepEqual([overheard.length, responses.length], [2, 4]);
    assert.doesNotMatch(app.seen.join(''), secrets);
  });
}

test('a stored advisory with a denied subject is neither read nor backed up', async () => {
  const { admin, app } = await start();
  const config = { name: 'AUDIT', subjects: ['$JS.EVENT.ADVISORY.API'], allow_direct: true };
  await app.api('STREAM.CREATE.AUDIT', config);
  await app.api('STREAM.INFO.ALL', { subjects_filter: '>' });
  const { seq, data } = (await admin.api('STREAM.MSG.GET.AUDIT', { last_by_subj: '>' })).message;
  assert.match(atob(data), secrets);
  assertRefused(await app.tryApi('STREAM.MSG.GET.AUDIT', { seq }));
  for (const no_hdr of [false, true])
    assertRefused(await app.request('$JS.API.DIRECT.GET.AUDIT', { seq, no_hdr }));
  await app.consumer('AUDIT', 'c', { deliver_policy: 'by_start_sequence', opt_start_seq: seq });
  assertRefused(await app.next('AUDIT', 'c'));
  assertRefused(await app.tryApi('STREAM.SNAPSHOT.AUDIT', { deliver_subject: 'backup' }));
  assert.doesNotMatch(app.seen.join(''), secrets);
});

test('a message that another user republishes under an allowed subject arrives', async () => {
  const { admin, app, cluster } = await start();
  const republish = { src: 'hr.>', dest: 'news.>' };
  await admin.api('STREAM.UPDATE.ALL', { name: 'ALL', subjects: ['hr.>'], republish });
  const news = app.collect('news.>');
  await app.flush();
  await admin.store('hr.party', 'FRIDAY');
  await cluster.sleep(100);
  assert.deepEqual(news.map(textOf), ['FRIDAY']);
});

test('a withdrawn right ends a reader on any subject, and the error names its subscription', async () => {
  const { admin, as, cluster } = await start();
  const device = as('device');
  const pushed = device.collect('d.inbox.1');
  device.collect('d.inbox.*');
  await device.consumer('ALL', 'w', { deliver_subject: 'd.inbox.1', deliver_policy: 'new' });
  await admin.store('hr.party', 'FRIDAY');
  await cluster.sleep(100);
  const node = cluster.node('n1');
  node.config = node.config.replace('ALL: read', 'ALL: { read: "shop.>" }');
  await node.reload();
  await admin.store('hr.pay', 'SALARY');
  await cluster.sleep(100);
  assert.deepEqual(pushed.map(textOf), ['FRIDAY']);
  assert.match(device.errors.join(), /Subscription to "d\.inbox\.\*": .* covered by no right/);
});
