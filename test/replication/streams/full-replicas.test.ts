import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { create } from '../steps/stream-works.ts';

test('a refusal for full disks does not wait behind a message that the replicas cannot take', async () => {
  const cluster = await SimJsCluster.start();
  await create(cluster.client(), 'S');
  const leader = await cluster.leaderOf('S');
  const client = await cluster.connect(leader);
  for (const node of cluster.others(leader)) node.pause();
  const waiting = client.ask('S.a', 'waits');
  await cluster.sleep(50);
  // The check of the real disk would reset it.
  Object.defineProperty(leader.jetstream, 'lacksDiskSpace', { get: () => () => true, set() {} });
  assert.equal((await client.ask('S.a', 'refused', { timeoutMs: 200 }))?.error.err_code, 10023);
  for (const node of cluster.others(leader)) node.resume();
  assert.equal((await cluster.time.drive(waiting)).seq, 1);
});
