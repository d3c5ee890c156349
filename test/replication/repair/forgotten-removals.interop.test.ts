/** A replica that has lost its journal is compared with servers that know nothing of unverified replicas. */
import assert from 'node:assert/strict';
import { readdirSync, truncateSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';
import { create, lead, messagesOf } from '../steps/stream-works.ts';

async function withLostJournal(t: TestContext) {
  const cluster = await ProcessJsCluster.prepare(t, ['nats-server', 'nats-server', 'tnatsd']);
  const n3 = cluster.node('n3');
  await cluster.startAll();
  await cluster.ready();
  await create(cluster.client(), 'S', { max_msgs_per_subject: 1 });
  const client = await lead(cluster, 'S', cluster.node('n1'));
  for (const subject of ['S.kept', 'S.x', 'S.x', 'S.last']) await client.store(subject, 'value');
  await client.api('STREAM.MSG.DELETE.S', { seq: 3, no_erase: true });
  // A checkpoint brings the messages into their block.
  await cluster.sleep(8000);
  await n3.kill();
  const journal = `${n3.storeDir}/jetstream/.tnatsd`;
  for (const name of readdirSync(journal)) truncateSync(`${journal}/${name}`);
  return { cluster, n3 };
}

async function sequencesOn(cluster: ProcessJsCluster, node: ProcessJsNode): Promise<number[]> {
  await cluster.startAll();
  await cluster.until('its health', async () => !(await node.healthError()), 150_000);
  return (await messagesOf(await lead(cluster, 'S', node), 'S')).map(({ seq }) => seq);
}

test('a removed message stays removed beside nats-server', async (t) => {
  const { cluster, n3 } = await withLostJournal(t);
  assert.deepEqual(await sequencesOn(cluster, n3), [1, 4]);
});
