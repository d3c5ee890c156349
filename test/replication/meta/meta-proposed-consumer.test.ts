import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';

test('a question about a consumer that is only proposed is answered', async () => {
  const cluster = await SimJsCluster.start();
  const client = await cluster.connect(await cluster.metaLeader());
  for (const name of ['A', 'B', 'C']) {
    await client.api(`STREAM.CREATE.${name}`, { name });
    const [, info] = await Promise.all([
      client.api(`CONSUMER.CREATE.${name}.c`, { stream_name: name, config: { durable_name: 'c' } }),
      client.tryApi(`CONSUMER.INFO.${name}.c`),
    ]);
    assert.ok(info?.name === 'c' || info?.error?.err_code === 10014, name);
  }
});
