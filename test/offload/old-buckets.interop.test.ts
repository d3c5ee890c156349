/** Stores and buckets of 0.8.0, the first version with offloading. Its objects have no token, and it keeps no record. A cluster of the previous release is upgraded under load. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { buildRelease, hasHistory } from '../earlier-release.ts';
import type { ProcessJsNode } from '../replication/harness/process-js-cluster.ts';
import { addConsumer } from '../replication/steps/meta-steps.ts';
import { runProgram } from './client.ts';
import { MockS3 } from './mock-s3.ts';
import { rangesOf } from './offload-cluster.ts';
import { blockOf, OffloadProcesses } from './offload-processes.ts';
import { metadata } from './offload-server.ts';
import { upTo } from './offload-world.ts';
import { isBookkeeping } from './sim-s3.ts';

async function startOld(t: TestContext, asRelease: string[], stream: object) {
  const s3 = await MockS3.start(t);
  const world = await OffloadProcesses.prepare(t, blockOf(s3.url, { deleteAfter: '24h' }));
  const { cluster } = world;
  const keys = () => [...s3.objects.keys()].filter((key) => !isBookkeeping(key)).sort();
  const publish = async (count: number) => {
    await world.publish(count);
    await cluster.until('the upload', () =>
      rangesOf(keys()).some(([, last]) => last === world.last),
    );
  };
  const restart = async (node: ProcessJsNode) => {
    await node.stop();
    node.under = [];
    await node.start();
    await world.untilHealthy();
  };
  const upgradeAll = async (meanwhile?: () => Promise<void>) => {
    await Promise.all(cluster.nodes.map((node) => node.stop()));
    await meanwhile?.();
    for (const node of cluster.nodes) node.under = [];
    await cluster.startAll();
  };
  const finding = (node: ProcessJsNode, wanted: string) =>
    cluster.until(wanted, async () => {
      const { findings } = JSON.parse(
        await (await fetch(`http://127.0.0.1:${node.ports.http}/findings`)).text(),
      );
      return JSON.stringify(findings.find(({ kind }: { kind: string }) => kind === wanted));
    });
  for (const node of cluster.nodes) node.under = asRelease;
  await cluster.startAll();
  await cluster.ready();
  assert.equal(await world.configure('CREATE', { metadata, ...stream }), undefined);
  await publish(500);
  return { world, cluster, keys, publish, restart, upgradeAll, finding };
}

test('clusters of 0.8.0', { skip: !hasHistory }, async (t) => {
  const asRelease = buildRelease('fc1ec379');

  await t.test('after the upgrade, only recorded removals delete objects', async (t) => {
    const { world, cluster, keys, publish, upgradeAll, finding } = await startOld(t, asRelease, {});
    const [oldest] = keys();
    const last = cluster.node('n3');
    await world.client.api('STREAM.PURGE.S', { seq: 2 });
    await upgradeAll();
    await world.untilHealthy();
    for (const leader of cluster.nodes) {
      await world.assertMessages([2, world.last], [leader]);
      await publish(20);
    }
    await world.assertMessages(upTo(world.last, 2));
    await world.client.api('STREAM.PURGE.S');
    const [, request] = /'(\{.*\})'/.exec(await finding(last, 'offload_kept'))!;
    assert.equal(keys()[0], oldest);
    await world.client.api('STREAM.MSG.DELETE.S', request!.replaceAll('\\', ''));
    await cluster.until('the sweep', () => keys().length === 0);
    assert.deepEqual(world.alarms, []);
  });

  await t.test(
    'a stream whose only disk is lost leaves the old objects to the operator',
    async (t) => {
      const { world, cluster, keys, publish, restart, upgradeAll, finding } = await startOld(
        t,
        asRelease,
        {
          num_replicas: 1,
        },
      );
      const [old, holder] = [keys(), await cluster.leaderOf('S')];
      const id = old[0]!.split('/')[1]!;
      const run = (...words: string[]) =>
        runProgram(t, ['offload', ...words], `server_name: n\n${holder.config}`).output;
      await upgradeAll(() => holder.wipe());
      const accept = { tnatsd_recovery: { action: 'accept', server: holder.name } };
      await cluster.until('an empty stream', async () => {
        const client = cluster.client();
        const response = await client.tryApi('STREAM.RESTORE.S', accept);
        client.close();
        return response?.success;
      });
      await restart(holder);
      world.last = 0;
      await publish(510);
      await world.client.api('STREAM.PURGE.S');
      await restart(holder);
      assert.match(
        await finding(holder, 'offload_old_history'),
        new RegExp(`restore -c <file> ${id}.*discard -c <file> ${id}`),
      );
      await cluster.until('the sweep', () => keys().every((key) => key.includes(id)));
      assert.match(
        await run('list'),
        new RegExp(`${id} +A +S .* 1 +500 .*needs none of its objects`, 's'),
      );
      assert.match(await run('discard', '--force', id), /would delete.*exit 1$/s);
      assert.deepEqual(keys(), old);
      assert.match(await run('discard', '--force', '--yes', id), /Discarded.*exit 0$/s);
      assert.deepEqual(keys(), []);
    },
  );
});

test('an upgrade from the previous release under load loses nothing', {
  skip: !hasHistory,
}, async (t) => {
  const { world, cluster, publish, restart } = await startOld(t, buildRelease(), {});
  await addConsumer(world.client, 'S', 'busy', { ack_wait: 2e9 });
  const done = new Set<string>();
  const work = async () => {
    for (const { reply } of await world.client.fetch('S', 'busy', 100, 100)) {
      done.add(reply.split('.').at(-4)!);
      world.client.publish(reply);
    }
    return done.size === world.last;
  };
  let isUpgraded = false;
  const load = async () => {
    while (!isUpgraded) await Promise.all([world.publish(5), work()]);
  };
  const upgrade = async () => {
    for (const node of cluster.nodes) await restart(node);
  };
  await Promise.all([load(), upgrade().finally(() => (isUpgraded = true))]);
  await publish(1);
  await cluster.until('all deliveries', work);
  await world.assertMessages(upTo(world.last));
  assert.deepEqual(world.alarms, []);
});
