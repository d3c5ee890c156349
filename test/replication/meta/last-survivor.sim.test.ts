/** A server without its majority leaves the load balancer only if its clients could do better elsewhere. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildHealthz, healthzOptions } from '../../../src/monitor/healthz.ts';
import { Query } from '../../../src/monitor/query.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';

const probe = ({ program }: SimJsNode, query = 'js-server-only=true'): string =>
  buildHealthz(program!['context'], healthzOptions(new Query(query))).error ?? 'ok';

async function start(servers = 3) {
  const cluster = await SimJsCluster.start({ servers });
  const [survivor, ...others] = cluster.nodes as [SimJsNode, SimJsNode, SimJsNode];
  return { cluster, survivor, others };
}

for (const end of ['stop', 'kill'] as const) {
  test(`the last survivor stays ready after a ${end} of the others, also when their addresses go away`, async () => {
    const { cluster, survivor, others } = await start();
    for (const node of others) await node[end]();
    for (let second = 0; second < 60; second++) {
      await cluster.sleep(1000);
      assert.equal(probe(survivor), 'ok');
      if (second === 2) cluster.partition(survivor);
    }
    assert.notEqual(probe(survivor, ''), 'ok');
  });
}

test('two survivors of five stay ready', async () => {
  const { cluster } = await start(5);
  for (const node of cluster.nodes.slice(2)) await node.kill();
  await cluster.sleep(30_000);
  assert.deepEqual(
    cluster.nodes.slice(0, 2).map((node) => probe(node)),
    ['ok', 'ok'],
  );
});

test('a server is cut off while one of the missing servers may be running', async () => {
  const { cluster, survivor, others } = await start();
  await others[0].kill();
  await cluster.sleep(2000);
  cluster.partition(survivor);
  cluster.cut(survivor);
  await cluster.sleep(30_000);
  assert.match(probe(survivor), /cut off from its cluster/);
  await others[1].kill();
  cluster.heal();
  await cluster.sleep(15_000);
  assert.equal(probe(survivor), 'ok');
});

test('servers that have come back no longer count as ended', async () => {
  const { cluster, survivor, others } = await start();
  for (const node of others) await node.kill();
  await cluster.sleep(2000);
  for (const node of others) await node.start();
  await cluster.sleep(20_000);
  cluster.partition(survivor);
  await cluster.sleep(15_000);
  assert.match(probe(survivor), /cut off from its cluster/);
  cluster.cut(survivor);
  await cluster.sleep(15_000);
  assert.match(probe(survivor), /cut off from its cluster/);
});
