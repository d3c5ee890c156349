import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConsumerSteps } from '../../../src/jetstream/meta/reconcile/consumer-steps.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { addStream } from '../steps/meta-steps.ts';

test('an update of a stream reconciles its consumers only if it concerns them', async (t) => {
  const cluster = await SimJsCluster.start({ servers: 3 });
  const client = cluster.client();
  await addStream(client, 'S');
  for (const name of ['A', 'B']) {
    const config = { durable_name: name, ack_policy: 'explicit' };
    await client.api(`CONSUMER.CREATE.S.${name}`, { stream_name: 'S', config });
  }
  await cluster.sleep(5000);
  const { mock } = t.mock.method(ConsumerSteps.prototype, 'run');
  const runsOf = async (change: object): Promise<number> => {
    const { config } = await client.api('STREAM.INFO.S');
    mock.resetCalls();
    const updated = await client.api('STREAM.UPDATE.S', { ...config, ...change });
    assert.deepEqual(updated.config, { ...updated.config, ...change });
    await cluster.sleep(1000);
    return mock.callCount();
  };
  assert.equal(await runsOf({ description: 'new', max_msgs: 100 }), 0);
  assert.ok((await runsOf({ retention: 'interest' })) >= 6);
});
