/** What the commands do with a stream whose only replica was on a lost volume, on server processes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Rig } from './recovery-rig.ts';

test('streams that have lost their only replica wait for a restore, or for the loss to be accepted', async (t) => {
  const rig = await Rig.start(t, { own: (index) => `server_tags: [n${index + 1}]` });
  const onN3 = { num_replicas: 1, placement: { tags: ['n3'] } };
  await rig.fill(5, onN3);
  for (const name of ['T', 'U']) {
    await rig.client.api(`STREAM.CREATE.${name}`, { name, ...onN3 });
    await rig.client.store(name);
  }
  await rig.run(`backup create b ${rig.nodes[0]!.url}`, /exit 0$/);
  await rig.nodes[2]!.wipe();
  await rig.nodes[2]!.start();
  await rig.untilLogged(/A > S.*only replica are missing/, [rig.nodes[2]!]);
  await rig.run('repair S', /n3 +lost +0.*--accept-loss\nexit 1$/s);

  await rig.run('restore S --backup b', /Restored A > S.*exit 0$/s);
  await rig.assertDelivers(2, 5);
  await rig.run(
    `backup restore b ${rig.nodes[0]!.url} --skip-existing`,
    /Restored A > T.*Restored A > U.*exit 0$/s,
  );
  await rig.client.store('T');
  assert.equal((await rig.info('T')).state.messages, 2);
  await rig.untilHealthy();

  const seen = await rig.client.store('U');
  await rig.nodes[2]!.wipe();
  await rig.nodes[2]!.start();
  await rig.cluster.until('the loss', async () =>
    (await rig.client.tryApi('STREAM.INFO.U'))?.error?.description.includes('are missing'),
  );
  await rig.run('repair U --accept-loss', /is repaired\.\nexit 0$/);
  assert.ok((await rig.client.store('U')) > seen, 'no sequence is used again');
  assert.equal((await rig.info('U')).state.messages, 1);
});
