import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { assertWhole, filled, monitor, tagged } from '../steps/peers-world.ts';
import { logged, setOption } from './balance-world.ts';

test('beside nats-server a named move works, a drain pauses, and a restarted server gets leaders', async (t) => {
  const kinds = ['nats-server', 'tnatsd', 'tnatsd', 'tnatsd'] as const;
  const cluster = await ProcessJsCluster.start(t, kinds, tagged);
  const [n2, n3] = [cluster.node('n2'), cluster.node('n3')];
  const [client, system] = [cluster.client(n2), cluster.client(n2, 'SYS')];
  const lead = (preferred: string, stream = '') =>
    cluster.until(`${preferred} leads ${stream}`, async () => {
      const { name } = await (stream ? cluster.leaderOf(stream) : cluster.metaLeader());
      if (name === preferred) return true;
      const subject = stream ? `STREAM.LEADER.STEPDOWN.${stream}` : 'META.LEADER.STEPDOWN';
      await (stream ? client : system).tryApi(subject, { placement: { preferred } });
      return false;
    });
  await lead('n2');
  const names = ['S0', 'S1', 'S2'];
  for (const name of names) {
    await filled(client, { name, num_replicas: 3, placement: { tags: ['!n4'] } });
    await client.api(`STREAM.UPDATE.${name}`, { name, num_replicas: 3 });
  }
  await lead('n1', 'S0');
  await system.api('ACCOUNT.STREAM.MOVE.A.S0', { server: 'n2', tnatsd_to: 'n4' });
  await assertWhole(cluster, 'S0', ['n1', 'n3', 'n4']);

  await lead('n1');
  await n3.stop();
  for (const name of ['S1', 'S2']) await lead('n2', name);
  await n3.start();
  await setOption([cluster.node('n4')], 'drain', 'n4');
  const leads = async () => (await monitor(cluster, n3, 'JSZ', { raft: true }))?.streams_leader;
  await cluster.until('a leader on n3', leads, 90_000, 1000);
  await cluster.until(
    'the pause',
    () => logged(cluster, /pauses, because server n1 runs another version/)[0],
  );
  assert.deepEqual(logged(cluster, /Balancer moves/), []);
});
