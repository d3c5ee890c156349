/** A nats-server cannot pass over the gap of a restore in every kind of stream, so a cluster that has one gets none. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Rig } from './recovery-rig.ts';

test('a mirror in memory on a nats-server of the cluster follows a restored stream', async (t) => {
  const rig = await Rig.start(t, { own: (index) => `server_tags: [n${index + 1}]` });
  const { cluster } = rig;
  await rig.nodes[2]!.wipe();
  await rig.nodes[2]!.start('nats-server');
  await rig.untilHealthy();
  await cluster.until(
    'a tnatsd as the meta leader',
    async () => {
      if ((await cluster.metaLeader()).kind === 'tnatsd') return true;
      await rig.nodes[2]!.stop();
      await cluster.metaLeader();
      await rig.nodes[2]!.start();
      await rig.untilHealthy();
      return false;
    },
    60_000,
  );
  await rig.fill(3, { num_replicas: 1, placement: { tags: ['n1'] } });
  await rig.run('backup create b', /exit 0$/);
  await rig.client.api('STREAM.DELETE.S');
  await rig.run('restore S --backup b', /Warning: A > S uses the sequences of lost.*exit 0$/s);
  assert.equal(await rig.client.store('S'), 4);
  const mirror = {
    name: 'M',
    mirror: { name: 'S' },
    storage: 'memory',
    placement: { tags: ['n3'] },
  };
  await cluster.until(
    'the mirror',
    async () => (await rig.client.tryApi('STREAM.CREATE.M', mirror))?.config,
  );
  await cluster.until('its messages', async () => (await rig.info('M')).state.messages === 4);
});
