/** One server of three has a clock that is two hours off. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCombinations } from '../../../src/base/test-support/sample.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { logged, streamOn, withStream } from '../repair/healing-steps.ts';
import { create, lead } from '../steps/stream-works.ts';

const hourMs = 3_600_000;
const config = { max_age: 3600e9, allow_msg_ttl: true };
const shortLived = { headers: { 'Nats-TTL': '1s' } };
const countOn = (node: SimJsNode): number => streamOn(node).store.state().msgs;
const errorOf = (node: SimJsNode): string => clusterOf(node.jetstream)!.clockWatch.error ?? '';

const wrongClocks = {
  offsetMs: [2 * hourMs, -2 * hourMs],
  when: ['at its start', 'while it leads', 'while it follows'],
  isAbsent: [false, true],
};
for (const { offsetMs, when, isAbsent } of sampleCombinations(wrongClocks, 4)) {
  const way = offsetMs > 0 ? 'ahead of' : 'behind';
  test(`a clock gets ${way} the others ${when}, with ${isAbsent ? 2 : 3} servers up`, async () => {
    const { cluster, n1, n2, n3, client } = await withStream(config);
    const [wrong, right] = when === 'while it leads' ? [n1, n2] : [n2, n1];
    await client.store('S.a', 'before');
    await client.store('S.a', 'with a TTL', { headers: { 'Nats-TTL': '30m' } });
    // Only an empty stream takes a time stamp from the past.
    await create(client, 'EMPTY', config);
    await lead(cluster, 'EMPTY', n1);
    if (isAbsent) await n3.stop();
    if (when === 'at its start') await wrong.stop();
    wrong.clockOffsetMs = offsetMs;
    if (when === 'at its start') await wrong.start();
    else await client.store('S.a', 'at the jump');
    await cluster.sleep(15_000);
    const other = cluster.client(right);
    for (const name of ['S', 'EMPTY']) {
      if ((await cluster.leaderOf(name)) === wrong) continue;
      const placement = { preferred: wrong.name };
      await other.tryApi(`STREAM.LEADER.STEPDOWN.${name}`, { placement });
    }
    await cluster.sleep(15_000);
    await other.store('EMPTY.a', 'first');
    await other.store('S.a', 'wakes the timer', shortLived);
    await cluster.sleep(3000);
    assert.notEqual(await cluster.leaderOf('S'), wrong);
    await cluster.client(wrong).store('S.a', 'after');
    assert.match(errorOf(wrong), new RegExp(`2h0m0s ${way}`));
    assert.equal(logged(wrong, /Correct the clock/).length, 1);
    assert.equal(errorOf(right), '');
    wrong.clockOffsetMs = 0;
    await cluster.startAll();
    await cluster.sleep(15_000);
    await other.store('EMPTY.a', 'wakes the timer', shortLived);
    await cluster.sleep(3000);
    assert.equal(streamOn(right, 'EMPTY').store.state().msgs, 1);
    const count = when === 'at its start' ? 3 : 4;
    assert.deepEqual(cluster.nodes.map(countOn), [count, count, count]);
    assert.equal(errorOf(wrong), '');
  });
}

for (const offsetMs of wrongClocks.offsetMs) {
  const way = offsetMs > 0 ? 'ahead of' : 'behind';
  test(`two servers start, one ${way} the other, and lose nothing`, async () => {
    const { cluster, n1, n2, n3, client } = await withStream(config);
    await client.store('S.a', 'before');
    for (const node of cluster.nodes) await node.stop();
    n2.clockOffsetMs = offsetMs;
    await Promise.all([n1.start(), n2.start()]);
    await cluster.sleep(20_000);
    await cluster.client(await cluster.leaderOf('S')).store('S.a', 'meanwhile');
    for (const node of [n1, n2]) assert.match(errorOf(node), /cannot determine the correct time/);
    await n3.start();
    await cluster.sleep(20_000);
    assert.deepEqual(cluster.nodes.map(countOn), [2, 2, 2]);
    assert.equal(errorOf(n1), '');
  });
}

test('the cluster follows when all clocks are set together', async () => {
  const { cluster, client } = await withStream(config);
  await client.store('S.a', 'old');
  for (const node of cluster.nodes) node.clockOffsetMs = 2 * hourMs;
  await cluster.sleep(25_000);
  assert.deepEqual(cluster.nodes.map(countOn), [0, 0, 0]);
  assert.deepEqual(cluster.nodes.map(errorOf), ['', '', '']);
});
