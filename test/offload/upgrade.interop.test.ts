/** A cluster of the previous release gets offloading, gives it up, and ends as a cluster of nats-server. A publisher works all the time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildRelease, hasHistory } from '../earlier-release.ts';
import type { ProcessJsNode } from '../replication/harness/process-js-cluster.ts';
import { MockS3 } from './mock-s3.ts';
import { blockOf, OffloadProcesses } from './offload-processes.ts';
import { metadata } from './offload-server.ts';
import { upTo } from './offload-world.ts';

test('an upgrade under load, offloading on and off, and nats-server on the same stores', {
  skip: !hasHistory,
}, async (t) => {
  const s3 = await MockS3.start(t);
  const world = await OffloadProcesses.prepare(t, '#offload');
  const { cluster } = world;
  const asRelease = buildRelease();
  const plain = new Map(cluster.nodes.map((node) => [node, node.config]));
  const [first, , last] = cluster.nodes as [ProcessJsNode, ProcessJsNode, ProcessJsNode];
  const restart = async (node: ProcessJsNode, version: 'old' | 'new'): Promise<void> => {
    await node.stop();
    node.under = version === 'old' ? asRelease : [];
    node.config = plain.get(node)!.replace('#offload', version === 'old' ? '' : blockOf(s3.url));
    await node.start();
  };
  const leadMeta = async (node: ProcessJsNode): Promise<void> => {
    const system = cluster.client(node, 'SYS');
    await cluster.until(`${node.name} as meta leader`, async () => {
      if ((await cluster.metaLeader()) === node) return true;
      await system.tryApi('META.LEADER.STEPDOWN', { placement: { preferred: node.name } });
      return false;
    });
  };
  const untilOffloaded = async (): Promise<void> => {
    for (const node of cluster.nodes)
      await cluster.until('stubs', async () => (await world.metric(node, 'offloaded_bytes')) > 8e6);
  };

  for (const node of cluster.nodes) await restart(node, 'old');
  await cluster.ready();
  assert.equal(await world.configure('CREATE', {}), undefined);
  await world.publish(500);
  let isPublishing = true;
  const publishing = (async () => {
    for (; isPublishing; await cluster.sleep(50)) await world.publish(1);
  })();
  t.after(() => void (isPublishing = false));

  for (const node of cluster.nodes) {
    if (node === last) {
      await leadMeta(first);
      assert.match(
        `${await world.configure('UPDATE', { metadata })}`,
        /cannot offload streams: n3\./,
      );
    }
    await restart(node, 'new');
    await world.untilHealthy();
  }
  await cluster.until('the update', async () => !(await world.configure('UPDATE', { metadata })));
  await untilOffloaded();
  await world.assertMessages(upTo(world.last));

  const back = { metadata: { 'tnatsd.offload': 'none' } };
  await cluster.until('the way back', async () => !(await world.configure('UPDATE', back)));
  await cluster.until('whole replicas', async () => !(await world.configure('UPDATE', {})));
  await cluster.until('an empty bucket', () => s3.objects.size === 0);
  isPublishing = false;
  await publishing;

  for (const node of cluster.nodes) await node.stop();
  for (const node of cluster.nodes) {
    node.config = plain.get(node)!;
    await node.start('nats-server');
  }
  await world.untilHealthy();
  await world.publish(1);
  await world.assertMessages(upTo(world.last));
  assert.deepEqual(world.alarms, []);
});
