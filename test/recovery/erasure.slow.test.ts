/** Erased messages leave every file of real servers. replication/streams/erasure.sim.test.ts has the rarer cases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { underLoad } from '../replication/steps/peers-world.ts';
import { Rig } from './recovery-rig.ts';

test('no file of three servers keeps what is erased under load and across kill -9', async (t) => {
  const rig = await Rig.start(t);
  const { cluster } = rig;
  await rig.client.api('STREAM.CREATE.S', { name: 'S', subjects: ['S', 'S.>'], num_replicas: 3 });
  const leader = await cluster.leaderOf('S');
  const away = cluster.others(leader)[0]!;
  const client = cluster.client(leader);
  const checkLoad = underLoad(cluster, 'S', 4, leader);
  const sequences: number[] = [];
  for (let n = 0; n < 40; n++) {
    const mark = `secret-${n}`;
    sequences.push(await client.store(`S.${mark}`, mark, { headers: { 'Nats-Msg-Id': mark } }));
  }
  const kept = await client.store('S.kept', 'kept');
  for (const node of rig.nodes)
    await cluster.until('a copy', () => rig.filesWith('secret-39', [node]).length > 0);
  for (const [n, seq] of sequences.entries()) {
    if (n === 20) await away.kill();
    await client.api('STREAM.MSG.DELETE.S', { seq });
  }
  await checkLoad();
  await rig.restart('kill', () => assert.notDeepEqual(rig.filesWith('secret-', [away]), []));

  await rig.info();
  await rig.untilNoFileHas('secret-');
  const { message } = await rig.client.api('STREAM.MSG.GET.S', { seq: kept });
  assert.equal(atob(message.data), 'kept');
  await rig.untilHealthy();
  await Promise.all(rig.nodes.map((node) => node.stop()));
  assert.deepEqual(rig.filesWith('secret-'), []);
});
