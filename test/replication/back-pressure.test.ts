/** A stream that cannot keep up pauses its own publishers on any server, and never a connection between servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from './harness/sim-js-cluster.ts';
import { create } from './stream-works.ts';

for (const replicas of [1, 3])
  test(`a flood from another server into a slow stream with ${replicas} replicas loses nothing, and delays nobody else`, async () => {
    const cluster = await SimJsCluster.start({ jetstream: 'max_buffered_msgs: 400' });
    await create(cluster.client(), 'S', { num_replicas: replicas });
    const leader = await cluster.leaderOf('S');
    const [home] = cluster.others(leader);
    const [publisher, caller, service] = [
      cluster.client(home),
      cluster.client(home),
      cluster.client(leader),
    ];
    service.subscribe('service', ({ reply }) => service.publish(reply, 'ok'));
    await cluster.sleep(100);
    for (const { disk } of cluster.nodes) disk.costMs = { read: 0, sync: 300 };
    let longestMs = 0;
    for (let round = 0; round < 100; round++) {
      for (let i = 0; i < 10; i++) publisher.publish('S.a', 'x');
      const beganMs = cluster.platform.clock.monotonicMs();
      assert.ok(await caller.request('service', ''));
      longestMs = Math.max(longestMs, cluster.platform.clock.monotonicMs() - beganMs);
      await cluster.sleep(20);
    }
    assert.ok(longestMs < 50, `a request has taken ${longestMs} ms`);
    await cluster.sleep(20_000);
    assert.equal((await caller.api('STREAM.INFO.S')).state.messages, 1000);
  });
