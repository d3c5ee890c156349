/** New servers that elect one of them before they meet the cluster that they are to join. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { healthErrorOf, logged, untilHealthy, withStream } from '../repair/healing-steps.ts';
import { metaOf } from './reconcile-world.ts';

async function raiseTerm(
  cluster: SimJsCluster,
  nodes: readonly SimJsNode[],
  times: number,
): Promise<void> {
  for (let i = 0; i < times; i++) {
    const leader = await cluster.until('a leader', () =>
      nodes.find((node) => node.isUp && metaOf(node).leads),
    );
    await cluster.time.drive(metaOf(leader).group.stepDown());
    await cluster.sleep(1000);
  }
}

/** Both know only each other at first, and then also n1, which is down. `isAlone`: it returns without the other old servers. */
async function withPair(terms: { old: number; pair: number }, { isAlone = false } = {}) {
  const { cluster, client, n1 } = await withStream();
  const old = [...cluster.nodes];
  await client.store('S.x');
  await raiseTerm(cluster, old, terms.old);
  await n1.stop();
  const pair = [cluster.add(), cluster.add()];
  for (const node of pair) {
    const routes = pair.map(({ address }) => `nats://${address}:6222`);
    node.config = node.config.replace(/^routes: .*/m, `routes: ${JSON.stringify(routes)}`);
    await node.start();
  }
  await cluster.until('a leader of the pair', () => pair.some((node) => metaOf(node).leads));
  await raiseTerm(cluster, pair, terms.pair);
  for (const node of pair) {
    node.config = node.config.replace('routes: [', `routes: ["nats://${n1.address}:6222",`);
    await node.reload();
  }
  if (isAlone) for (const node of old.slice(1)) await node.stop();
  await n1.start();
  await cluster.sleep(40_000);
  return { cluster, old, pair };
}

for (const terms of [1, 3]) {
  test(`servers without assignments give up their own log, and join: after ${terms} terms`, async () => {
    const { cluster, pair } = await withPair({ old: 6, pair: terms - 1 });
    for (const node of cluster.nodes) await untilHealthy(cluster, node);
    for (const node of pair) {
      await node.stop();
      await node.start();
      await untilHealthy(cluster, node);
      assert.ok(metaOf(node).applied.stream('A', 'S'));
      assert.equal(metaOf(node).group.core.members.size, 5);
    }
  });
}

test('a majority of the servers with streams keeps them against a pair with a higher term', async () => {
  const { old } = await withPair({ old: 0, pair: 8 });
  // Which of the two happens depends on who campaigns first.
  const hasWon = old.some((node) => metaOf(node).leads);
  for (const node of old) {
    assert.ok(metaOf(node).applied.stream('A', 'S'));
    assert.equal(
      healthErrorOf(node),
      hasWon ? undefined : 'JetStream meta layer conflicts with the log of the meta leader',
    );
  }
});

test('servers with streams do not follow a leader that has none of their log, and say why', async () => {
  const { old } = await withPair({ old: 0, pair: 8 }, { isAlone: true });
  for (const node of old.filter(({ isUp }) => isUp)) {
    assert.ok(metaOf(node).applied.stream('A', 'S'));
    assert.equal(
      healthErrorOf(node),
      'JetStream meta layer conflicts with the log of the meta leader',
    );
    assert.equal(logged(node, /\[ERR\] Raft group _meta_ cannot follow its leader/).length, 1);
  }
});
