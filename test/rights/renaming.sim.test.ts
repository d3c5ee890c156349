/** A user with a denial may rename all subjects. Those that are denied to it keep their names, whenever they come. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertRefused, startWorld, textOf } from './world.ts';

const users = { app: 'subscribe: { deny: "hr.>" }', clerk: 'subscribe: { deny: "pay.>" }' };
const all = { src: '>', dest: 'copy.>' };
const origin = { name: 'NEWS', subject_transforms: [all] };
const flows = {
  SOURCE: { sources: [origin] },
  MIRROR: { mirror: origin },
  TRANSFORM: { subjects: ['feed'], subject_transform: all },
  REPUBLISH: { sources: [{ name: 'NEWS' }], republish: all },
};

for (const servers of [1, 3]) {
  test(`denied subjects that come later are neither renamed nor republished on ${servers} servers`, async () => {
    const { admin, as, cluster } = await startWorld(users, servers);
    const app = as('app', cluster.running.at(-1));
    const common = { num_replicas: servers, max_age: 36e11, metadata: { team: 'web' } };
    await admin.api('STREAM.CREATE.NEWS', { name: 'NEWS', subjects: ['news.>'] });
    await cluster.sleep(3000);
    for (const [name, more] of Object.entries(flows)) {
      // Programs repeat both requests with their own configuration.
      for (const verb of ['CREATE', 'CREATE', 'UPDATE']) {
        const { config } = await app.api(`STREAM.${verb}.${name}`, { name, ...common, ...more });
        assert.deepEqual([config.metadata.team, config.max_age], ['web', 36e11]);
      }
    }
    const metadata = { 'tnatsd.keep_subjects': '' };
    for (const user of [app, as('clerk')])
      await user.api('STREAM.UPDATE.SOURCE', {
        name: 'SOURCE',
        ...common,
        ...flows.SOURCE,
        metadata,
      });
    const republished = app.collect('copy.>');
    await admin.consumer('NEWS', 'push', { deliver_subject: 'feed', ack_policy: 'none' });
    await admin.api('STREAM.UPDATE.NEWS', { name: 'NEWS', subjects: ['news.>', 'hr.>'] });
    await cluster.sleep(3000);
    await admin.store('hr.pay', 'SALARY');
    await admin.store('news.day', 'NEWS');
    await cluster.sleep(5000);
    assert.deepEqual(republished.map(textOf), ['NEWS']);
    for (const name of ['SOURCE', 'MIRROR', 'TRANSFORM']) {
      const { state } = await admin.api(`STREAM.INFO.${name}`, { subjects_filter: '>' });
      assert.deepEqual(state.subjects, { 'copy.news.day': 1, 'hr.pay': 1 }, name);
      assertRefused(await app.tryApi(`STREAM.MSG.GET.${name}`, { seq: 1 }));
    }
  });
}

test('what a user without denials sets up renames everything, also after an update', async () => {
  const { admin, as, cluster } = await startWorld(users);
  await admin.api('STREAM.CREATE.NEWS', { name: 'NEWS', subjects: ['news.>'] });
  const config = { name: 'SOURCE', ...flows.SOURCE };
  await admin.api('STREAM.CREATE.SOURCE', config);
  await as('app').api('STREAM.UPDATE.SOURCE', { ...config, description: 'kept' });
  await admin.api('STREAM.UPDATE.NEWS', { name: 'NEWS', subjects: ['hr.>'] });
  await admin.store('hr.party');
  await cluster.sleep(1000);
  const { message } = await admin.api('STREAM.MSG.GET.SOURCE', { seq: 1 });
  assert.equal(message.subject, 'copy.hr.party');
});

test('a stream in another JetStream may rename only what no denial covers', async () => {
  const { as } = await startWorld(users);
  const config = { name: 'SOURCE', ...flows.SOURCE };
  assertRefused(await as('app').ask('$JS.far.API.STREAM.CREATE.SOURCE', config), /narrower source/);
});
