import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { findingsOf } from './sim-findings.ts';

for (const [ackWaitSeconds, kind] of [
  [30, 'consumer_not_pulled'],
  // It may also still be at work.
  [600, 'consumer_ack_pending'],
] as const) {
  test(`a worker that stopped at max_ack_pending is to be started: ${kind}`, async () => {
    const cluster = await SimJsCluster.alone();
    const client = cluster.client();
    const findings = async () => (await findingsOf(cluster, cluster.node('n1'))).findings;
    await client.api('STREAM.CREATE.S', { name: 'S' });
    const limits = { max_ack_pending: 1, ack_wait: ackWaitSeconds * 1e9 };
    const config = { durable_name: 'c', ack_policy: 'explicit', ...limits };
    await client.api('CONSUMER.CREATE.S.c', { stream_name: 'S', config });
    for (let i = 0; i < 3; i++) await client.store('S');
    await client.fetch('S', 'c');
    await cluster.sleep(120_000);
    const [finding] = await findings();
    assert.equal(finding?.kind, kind);
    assert.match(finding.remedy, /Start its client/);

    let done = 0;
    client.subscribe('work', ({ reply }) => {
      done++;
      client.publish(reply, '+ACK');
    });
    client.publish('$JS.API.CONSUMER.MSG.NEXT.S.c', { batch: 10 }, {}, 'work');
    await cluster.sleep(ackWaitSeconds * 1000);
    assert.deepEqual([done, await findings()], [3, []]);
  });
}
