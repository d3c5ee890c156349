/** A stream does not acknowledge a message on a subject that its sender may not publish to. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { accountsWith, startWorld, textOf, User } from './world.ts';

const users = {
  writer: 'publish: { deny: ["pay.>", "_INBOX.>"] }',
  shop: 'streams: { NEWS: { write: "news.>" } }, publish: "ask", subscribe: "pay.>"',
};

for (const servers of [1, 3]) {
  const where = servers === 1 ? 'on one server' : 'in a cluster';

  test(`a message for a stream is refused if its reply subject is denied ${where}`, async () => {
    const { admin, as, cluster } = await startWorld(users, servers);
    await admin.api('STREAM.CREATE.NEWS', { name: 'NEWS', subjects: ['news.>'] });
    await admin.api('STREAM.CREATE.PAY', { name: 'PAY', subjects: ['pay.>'] });
    await cluster.sleep(500);
    for (const node of cluster.running) {
      for (const name of Object.keys(users)) {
        const user = as(name, node);
        user.publish('news.today', '', {}, 'pay.now');
        await user.store('news.today');
        assert.match(user.errors.join(), /a stream would acknowledge it on "pay\.now"/);
      }
    }
    assert.equal((await admin.api('STREAM.INFO.NEWS')).state.messages, 2 * servers);
    assert.equal((await admin.api('STREAM.INFO.PAY')).state.messages, 0);
  });

  test(`a service still responds on such a reply subject ${where}`, async () => {
    const { admin, as, cluster } = await startWorld(users, servers);
    admin.subscribe('ask', ({ reply }) => admin.publish(reply, 'PRICE'));
    for (const name of Object.keys(users)) {
      const user = as(name, cluster.running.at(-1));
      const responses = user.collect(`pay.${name}`);
      await cluster.sleep(500);
      user.publish('ask', '', {}, `pay.${name}`);
      await cluster.sleep(500);
      assert.deepEqual([responses.map(textOf), user.errors], [['PRICE'], []]);
    }
  });
}

test('a stream of another account does not acknowledge on a denied reply subject', async () => {
  const accounts = accountsWith({}, 'exports: [{ service: "news.>" }]').replace(
    '  SYS {',
    `B { imports: [{ service: { account: A, subject: "news.>" } }]
       users: [{ user: writer, password: writer, permissions: { ${users.writer} } }] }\nSYS {`,
  );
  const cluster = await SimJsCluster.alone({ accounts });
  const [admin, writer] = [new User(cluster, 'a'), new User(cluster, 'writer')];
  await admin.api('STREAM.CREATE.NEWS', { name: 'NEWS', subjects: ['news.>'] });
  const payments = writer.collect('pay.>');
  writer.publish('news.today', '', {}, 'pay.now');
  assert.equal(await writer.store('news.today'), 2);
  assert.deepEqual(payments, []);
});
