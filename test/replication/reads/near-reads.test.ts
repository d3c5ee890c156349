/** Which replica responds to the direct gets of a client. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JsClient } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { addStream } from '../steps/meta-steps.ts';

async function gets(client: JsClient): Promise<string[]> {
  const values = [];
  for (let n = 0; n < 60; n++)
    values.push(String((await client.request('$JS.API.DIRECT.GET.S.S', ''))?.payload));
  return values;
}

async function start(servers: number, config: object = {}) {
  const cluster = await SimJsCluster.start({ servers });
  await addStream(cluster.client(), 'S', { allow_direct: true, ...config });
  await cluster.client().store('S', 'old');
  await cluster.sleep(5000);
  const leader = await cluster.leaderOf('S');
  const nodes = [leader, ...cluster.others(leader)];
  const streamsOn = (name: string) =>
    nodes.map((node) => node.jetstream!.account('A')!.streams.get(name));
  /** How many gets each server has taken since the last call. */
  const takeCounts = (name = 'S'): number[] =>
    streamsOn(name).map((stream) => {
      const subs = stream?.directGet['subs'] ?? [];
      const count = subs.reduce((sum, sub) => sum + sub.delivered, 0);
      for (const sub of subs) sub.delivered = 0;
      return count;
    });
  return { cluster, nodes, streamsOn, takeCounts };
}

test("the replica on a client's own server responds to its gets, and any replica to those of other servers", async () => {
  const { cluster, nodes, streamsOn, takeCounts } = await start(4);
  await gets(await cluster.connect(nodes[streamsOn('S').indexOf(undefined)]));
  assert.equal(takeCounts().filter((count) => count > 0).length, 3);
  for (const [i, node] of nodes.entries()) {
    if (streamsOn('S')[i] === undefined) continue;
    assert.deepEqual(new Set(await gets(await cluster.connect(node))), new Set(['old']));
    assert.deepEqual(
      takeCounts(),
      nodes.map((one) => (one === node ? 60 : 0)),
    );
  }
});

test('a follower that misses its leader takes only its share, and all again when it is back', async (t) => {
  const { cluster, nodes, streamsOn, takeCounts } = await start(3);
  const near = await cluster.connect(nodes[1]);
  await gets(near);
  const { mock } = t.mock.getter(streamsOn('S')[1]!.replica!.group, 'isCurrent', () => false);
  takeCounts();
  await gets(near);
  assert.ok(takeCounts().every((count) => count > 0));
  mock.restore();
  await gets(near);
  takeCounts();
  await gets(near);
  assert.deepEqual(takeCounts(), [0, 60, 0]);
});

test('a mirror that responds for its origin is not preferred', async () => {
  const { cluster, nodes, streamsOn, takeCounts } = await start(3, { num_replicas: 1 });
  const mirror = { subjects: undefined, mirror: { name: 'S' }, mirror_direct: true };
  await addStream(cluster.client(), 'M', { ...mirror, allow_direct: true });
  await cluster.sleep(10_000);
  const near = await cluster.connect(nodes[streamsOn('S').indexOf(undefined)]);
  await gets(near);
  takeCounts();
  takeCounts('M');
  await gets(near);
  assert.ok(Math.max(...takeCounts()) > 0, 'the origin has responded');
  assert.ok(Math.max(...takeCounts('M')) > 0, 'the mirror has responded');
});
