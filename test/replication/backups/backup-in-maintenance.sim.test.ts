/** A backup that is being read outlasts a move and lame duck mode. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { serversOf, settled } from '../steps/peers-world.ts';
import { create } from '../steps/stream-works.ts';

/** The backup takes about twenty seconds. */
async function duringBackup(num_replicas: number) {
  const cluster = await SimJsCluster.start({ servers: 4 });
  const first = cluster.client();
  await create(first, 'S', { num_replicas });
  const { random } = cluster.platform;
  for (let i = 0; i < 60; i++) await first.store('S.a', random.bytes(1 << 16));
  first.close();
  const node = await cluster.leaderOf('S');
  const client = cluster.client(cluster.others(node)[0]);
  let end: string | undefined;
  client.subscribe('chunks', ({ header, payload, reply }) => {
    if (payload.length === 0) end = header;
    else if (reply !== '') cluster.time.after(700, () => client.publish(reply));
  });
  await client.api('STREAM.SNAPSHOT.S', { deliver_subject: 'chunks', window_size: 1024 });
  return { cluster, node, ended: () => cluster.until('the end of the backup', () => end, 40_000) };
}

for (const replicas of [1, 3]) {
  test(`a move of ${replicas} replicas waits for a backup`, async () => {
    const { cluster, node, ended } = await duringBackup(replicas);
    await cluster.client(node, 'SYS').api('ACCOUNT.STREAM.MOVE.A.S', { server: node.name });
    assert.match(await ended(), /204/);
    assert.ok(!serversOf(await settled(cluster, 'S', replicas)).includes(node.name));
  });
}

test('lame duck mode waits for a backup', async () => {
  const { node, ended } = await duringBackup(3);
  node.program!.lameDuck();
  assert.match(await ended(), /204/);
});

test('a plain shutdown tells the receiver that its backup is incomplete', async () => {
  const { node, ended } = await duringBackup(3);
  await node.stop();
  assert.match(await ended(), /500 stream closed/);
});
