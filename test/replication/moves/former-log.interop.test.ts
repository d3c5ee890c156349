/** Real processes: the last member of a stream that is scaled down is killed before it hears that the change is complete. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildRelease, hasHistory, releaseWithoutWitnesses } from '../../earlier-release.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';
import { monitor, settled, tagged } from '../steps/peers-world.ts';
import { ackWaitMs, PromisedLoad } from '../steps/promised-load.ts';
import { lead } from '../steps/stream-works.ts';

/** The server comes back as this version of tnatsd. */
async function killWhileScaledDown(cluster: ProcessJsCluster): Promise<void> {
  const node = cluster.node('n1');
  const others = cluster.others(node);
  await cluster.startAll();
  await cluster.ready();
  await addStream(cluster.client(), 'S');
  await addConsumer(cluster.client(), 'S', 'C', { ack_wait: ackWaitMs * 1e6 });
  const client = await lead(cluster, 'S', node);
  const system = await cluster.connect(node, 'SYS');
  while ((await cluster.metaLeader()) === node) await system.api('META.LEADER.STEPDOWN');
  const reported = new Promise<void>((resolve) =>
    system.subscribe('$SYS.JSC.STREAM.ASSIGNMENT.RECONCILE', ({ payload }) => {
      if (!payload.includes('"match":true')) return;
      for (const other of others) other.pause();
      resolve();
    }),
  );
  await system.flush();
  client.publish('$JS.API.STREAM.UPDATE.S', { name: 'S', num_replicas: 1 }, {}, 'nobody');
  await reported;
  const load = new PromisedLoad(cluster, 'S');
  await cluster.until('messages', async () => {
    await load.publish(client, { timeoutMs: 1000 });
    return load.stored.size >= 5;
  });
  await node.kill();
  for (const other of others) other.resume();
  node.under = [];
  await node.start();
  await settled(cluster, 'S', ['n1']);
  await settled(cluster, 'S.C', ['n1']);
  await cluster.until('health', async () => (await node.healthError()) === undefined);
  await load.check(cluster.client(node));
  assert.deepEqual(
    node.log.filter((line) => /quarantine|\[ERR\].*(JetStream|Raft)/.test(line)),
    [],
  );
}

test('a stream that is scaled down keeps what its last member acknowledged before a kill', async (t) => {
  await killWhileScaledDown(await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd']));
});

test('it does so under a meta leader that is a nats-server', async (t) => {
  const kinds = ['tnatsd', 'nats-server', 'nats-server'] as const;
  await killWhileScaledDown(await ProcessJsCluster.prepare(t, kinds));
});

test(`it does so when ${releaseWithoutWitnesses} was killed, and this version starts`, {
  skip: !hasHistory,
}, async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd']);
  const asRelease = buildRelease(releaseWithoutWitnesses);
  for (const node of cluster.nodes) node.under = asRelease;
  await killWhileScaledDown(cluster);
});

test('under nats-server 2.14 as meta leader, a single replica gives its new peers all that it has', async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'nats-server'], tagged);
  const [source, ours, theirs] = cluster.nodes as [ProcessJsNode, ProcessJsNode, ProcessJsNode];
  await Promise.all([source.start(), ours.start(), theirs.startVersion('2.14.11')]);
  await cluster.ready();
  const client = cluster.client(ours);
  await addStream(client, 'S', { num_replicas: 1, placement: { tags: [source.name] } });
  await client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 1 });
  await addConsumer(client, 'S', 'C', { ack_wait: ackWaitMs * 1e6 });
  const load = new PromisedLoad(cluster, 'S');
  for (let i = 0; i < 4; i++) await load.publish(client, { timeoutMs: 5000 });
  await cluster.until('a confirmation', async () => {
    await load.consume(client);
    return load.done.size > 0;
  });
  const system = cluster.client(ours, 'SYS');
  while ((await cluster.metaLeader()) !== theirs)
    await system.api('META.LEADER.STEPDOWN', { placement: { preferred: theirs.name } });
  await cluster.until(
    'the update',
    async () => (await client.tryApi('STREAM.UPDATE.S', { name: 'S', num_replicas: 3 }))?.config,
  );
  await settled(cluster, 'S', 3);
  await settled(cluster, 'S.C', 3);
  for (const node of cluster.nodes) {
    const hasAll = async () => (await monitor(cluster, node, 'JSZ'))?.messages === load.stored.size;
    await cluster.until(`all messages on ${node.name}`, hasAll);
    // If its source dies just before it says that a catch-up is complete, nats-server applies nothing for 30 seconds.
    await cluster.until(
      `the health of ${node.name}`,
      async () => (await node.healthError()) === undefined,
    );
  }
  await source.wipe();
  await cluster.leaderOf('S');
  await cluster.leaderOf('S', 'C');
  await load.check(client);
});
