import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';

function declare(node: SimJsNode, stream: string): void {
  node.config = node.config.replace(
    'A { jetstream: enabled',
    `A { jetstream { streams: [${stream}] }`,
  );
}

async function healthOf(cluster: SimJsCluster, node: SimJsNode): Promise<string> {
  const client = cluster.client(node, 'SYS');
  const { data } = await client.ask(
    `$SYS.REQ.SERVER.${node.program?.server.identity.serverId}.HEALTHZ`,
  );
  client.close();
  return data.error ?? data.status;
}

test('a cluster is healthy without a stream that needs one more server, and creates it when that has come', async () => {
  const cluster = new SimJsCluster();
  const one = cluster.node('n1');
  declare(one, '{ name: S, replicas: 4, consumers: [{ name: C }] }');
  await cluster.startAll();
  await cluster.sleep(120_000);
  assert.equal(await healthOf(cluster, one), 'ok');
  const warnings = one.log.filter((line) => line.includes('cannot create'));
  assert.equal(warnings.length, 1);
  assert.match(warnings[0]!, /the declared stream 'A > S': no suitable peers for placement/);
  await cluster.add().start();
  await cluster.leaderOf('S', 'C');
});

test('/healthz waits for the first try', async () => {
  const cluster = await SimJsCluster.start();
  const node = cluster.others(await cluster.metaLeader())[0]!;
  await node.stop();
  declare(node, '{ name: S, replicas: 3 }');
  for (const other of cluster.others(node)) other.disk.latencyMs = 100;
  await node.start();
  const seen = new Set<string>();
  const isHealthy = async () => seen.add(await healthOf(cluster, node)).has('ok');
  await cluster.until('health', isHealthy, undefined, 1);
  assert.ok(seen.has('JetStream is creating the declared streams'), [...seen].join());
  assert.ok((await cluster.client().api('STREAM.INFO.S')).config);
});

test('servers whose files disagree do not fight', async () => {
  const cluster = new SimJsCluster();
  for (const [index, node] of cluster.nodes.entries())
    declare(node, `{ name: S, replicas: 3, max_msgs: ${index + 1} }`);
  await cluster.form();
  const { created, config } = await cluster.client().api('STREAM.INFO.S');
  for (const node of cluster.nodes) {
    await node.stop();
    node.log.length = 0;
    await node.start();
    await cluster.sleep(20_000);
  }
  const info = await cluster.client().api('STREAM.INFO.S');
  assert.deepEqual([info.created, info.config], [created, config]);
  const warned = cluster.nodes.filter(({ log }) =>
    log.some((line) => line.includes('does not match its declaration in max_msgs')),
  );
  assert.deepEqual(warned, cluster.others(cluster.nodes[config.max_msgs - 1]!));
});

test('a server starts with a wrong declaration, and creates the others', async () => {
  const cluster = new SimJsCluster();
  const one = cluster.node('n1');
  const refused = '{ name: P, replicas: 4 }, { name: Q, replicas: 5 }';
  declare(one, `{ name: BAD, max_age: 1ms }, ${refused}, { name: S, consumers: [{ name: C }] }`);
  await cluster.startAll();
  await cluster.sleep(120_000);
  assert.equal(await healthOf(cluster, one), 'ok');
  assert.ok((await cluster.client().api('CONSUMER.INFO.S.C')).config);
  const named = one.log.flatMap((line) => /cannot create .*'A > (\w+)'/.exec(line)?.[1] ?? []);
  assert.deepEqual(named, ['BAD', 'P', 'Q']);
});

test('the highest revision wins, and servers with older files do not undo it', async () => {
  const cluster = new SimJsCluster();
  for (const [index, node] of cluster.nodes.entries()) {
    const n = index + 1;
    const consumers = `[{ name: C, max_deliver: ${n} }]`;
    declare(
      node,
      `{ name: S, revision: ${n}, replicas: 3, max_msgs: ${n}, consumers: ${consumers} }`,
    );
  }
  const values = async (): Promise<number[]> => [
    (await cluster.client().api('STREAM.INFO.S')).config.max_msgs,
    (await cluster.client().api('CONSUMER.INFO.S.C')).config.max_deliver,
  ];
  await cluster.form();
  await cluster.sleep(60_000);
  assert.deepEqual(await values(), [3, 3]);
  for (const node of cluster.nodes) {
    await node.stop();
    node.log.length = 0;
    await node.start();
    await cluster.sleep(40_000);
    assert.deepEqual(await values(), [3, 3]);
    assert.ok(!node.log.some((line) => line.includes('updated the declared')));
  }
});

test('a lower revision that was written last is replaced again', async () => {
  const cluster = await SimJsCluster.start();
  const late = { name: 'S', num_replicas: 3, max_msgs: 1, metadata: { '_tnatsd.revision': '1' } };
  await cluster.client().api('STREAM.CREATE.S', late);
  const node = cluster.others(await cluster.metaLeader())[0]!;
  await node.stop();
  declare(node, '{ name: S, revision: 2, max_msgs: 2 }');
  await node.start();
  await cluster.until('the update', async () =>
    node.log.some((line) => line.includes('updated the')),
  );
  assert.equal((await cluster.client().api('STREAM.UPDATE.S', late)).config.max_msgs, 1);
  await cluster.sleep(60_000);
  assert.equal((await cluster.client().api('STREAM.INFO.S')).config.max_msgs, 2);
});
