/** A server that has nobody to compare its clock with uses its own. */
import { test } from 'node:test';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { create, lead } from '../steps/stream-works.ts';

test('messages expire under the only tnatsd among nats-servers', async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['tnatsd', 'nats-server', 'nats-server']);
  await create(cluster.client(), 'S', { max_age: 1e9 });
  const client = await lead(cluster, 'S', cluster.node('n1'));
  await client.store('S.a');
  await cluster.until(
    'the message has expired',
    async () => (await client.api('STREAM.INFO.S')).state.messages === 0,
    10_000,
  );
});
