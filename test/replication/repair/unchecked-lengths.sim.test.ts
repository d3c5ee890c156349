/** nats-server's checksum of a record leaves out the lengths of subject and header, so other checks have to find damage there. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { damageable, uncheckedLengths } from '../../sim/replication/damage.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { store } from '../meta/reconcile-world.ts';
import { create, lead, messagesOf } from '../steps/stream-works.ts';

async function start(headers?: Record<string, string>) {
  const cluster = await SimJsCluster.start();
  await create(cluster.client(), 'S');
  const leader = await cluster.leaderOf('S');
  const client = cluster.client(leader);
  for (let i = 0; i < 5; i++) await client.store('S.x', `message ${i}`, headers && { headers });
  await cluster.sleep(1000);
  return { cluster, node: cluster.others(leader)[0]!, before: await messagesOf(client, 'S') };
}

function flipLength({ disk }: SimJsNode, file: RegExp, field: 'subject' | 'header'): void {
  const path = disk.filesBelow(store).find((one) => file.test(one))!;
  disk.flipBit(path, 8 * uncheckedLengths(disk.readFileSync(path))[2]![field]! + 2);
}

for (const field of ['subject', 'header'] as const) {
  test(`a replica repairs a wrong length of a ${field}`, async () => {
    const { cluster, node, before } = await start(
      field === 'header' ? { Key: 'value' } : undefined,
    );
    await node.stop();
    flipLength(node, damageable.block, field);
    await node.start();
    await cluster.until('the repair', () => node.log.some((line) => line.includes('was repaired')));
    assert.deepEqual(await messagesOf(await lead(cluster, 'S', node), 'S'), before);
    await cluster.sleep(30_000);
    assert.equal(node.log.filter((line) => line.includes('was repaired')).length, 1);
    await node.kill();
    await node.start();
    assert.deepEqual(await messagesOf(await lead(cluster, 'S', node), 'S'), before);
  });
}

test('an entry of a Raft log that seems to have a subject is damaged', async () => {
  const { cluster, node, before } = await start();
  // A start moves the log from the journal to its files.
  for (const step of ['kill', 'start', 'kill'] as const) await node[step]();
  flipLength(node, damageable.log, 'subject');
  await node.start();
  assert.deepEqual(await messagesOf(await lead(cluster, 'S', node), 'S'), before);
  const kept = node.disk
    .filesBelow(`${store}.quarantine`)
    .filter((path) => /S-R3F-\w+-\d+\.blk/.test(path));
  assert.equal(kept.length, 1, 'the damaged block is kept');
});
