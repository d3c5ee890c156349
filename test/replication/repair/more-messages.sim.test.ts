/** One replica has more messages than the other two. Whether it is right depends on where their data has come from. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { CheckExchange } from '../../../src/jetstream/replication/check/check-exchange.ts';
import { CheckPace } from '../../../src/jetstream/replication/check/check-pace.ts';
import { sourcesFile } from '../../../src/jetstream/replication/driver/copy-sources.ts';
import { StoreRepair } from '../../../src/jetstream/replication/stream/store-repair.ts';
import { StreamApplier } from '../../../src/jetstream/replication/stream/stream-applier.ts';
import { filesOfKind } from '../../sim/replication/damage.ts';
import { copiesOf, differenceOf } from '../../sim/replication/replicas.ts';
import type { JsClient } from '../harness/js-client.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { quarantined } from '../meta/reconcile-world.ts';
import { lead } from '../steps/stream-works.ts';
import { healthErrorOf, logged, patchesOf, streamOn, withStream } from './healing-steps.ts';

const fill = (client: JsClient): Promise<unknown> =>
  Promise.all(Array.from({ length: 20 }, () => client.store('S.x', 'old')));

/** Purges 15 of the 20 messages, but the store of `keeper` keeps them. */
async function purgeExceptOn(t: TestContext, client: JsClient, keeper: SimJsNode): Promise<void> {
  patchesOf(t).around(StreamApplier, 'purge', (applier, purge, request) => {
    const isKept = applier['host'].stream === (keeper.jetstream && streamOn(keeper));
    return isKept && request.below === 16 ? Promise.resolve(0) : purge();
  });
  await client.api('STREAM.PURGE.S', { seq: 16 });
}

/** Returns the function that lets the leaders propose checks again. */
function holdChecks(t: TestContext): () => void {
  const patches = patchesOf(t);
  patches.around(CheckPace, 'ask', () => {});
  return () => patches.undo();
}

const countOn = (node: SimJsNode): number => streamOn(node).store.state().msgs;
const repaired = ({ nodes }: SimJsCluster): string[] =>
  nodes.filter((node) => logged(node, / was repaired /).length > 0).map(({ name }) => name);
const hasSources = (node: SimJsNode): boolean =>
  filesOfKind(node, 'copy sources').some(
    (path) => !sourcesFile.isDefault(sourcesFile.decode(node.disk.readFileSync(path))),
  );

async function assertAllHave(cluster: SimJsCluster, count: number): Promise<void> {
  await cluster.sleep(120_000);
  assert.deepEqual(cluster.nodes.map(countOn), [count, count, count]);
  assert.equal(await cluster.time.drive(differenceOf(copiesOf(cluster, 'S'))), undefined);
  assert.deepEqual(cluster.nodes.map(healthErrorOf), [undefined, undefined, undefined]);
  assert.deepEqual(cluster.nodes.map(hasSources), [false, false, false]);
}

/** `node` is down. It returns when the leader's log no longer has what it has missed, so it copies the leader's messages. */
async function catchUpBySnapshot(cluster: SimJsCluster, node: SimJsNode): Promise<void> {
  const { group } = streamReplicaOf(streamOn(await cluster.leaderOf('S')));
  assert.ok(await cluster.time.drive(group.snapshots.take()));
  await cluster.sleep(1000);
  await node.start();
  await cluster.sleep(5000);
  assert.notDeepEqual(streamReplicaOf(streamOn(node)).group.sources.peers, []);
}

for (const storage of ['file', 'memory']) {
  for (const role of ['leader', 'follower']) {
    test(`a ${role} that has purged messages is outvoted by the other two: ${storage}`, async (t) => {
      const { cluster, client, n1, n3 } = await withStream({ storage });
      const keeper = role === 'leader' ? n1 : n3;
      await fill(client);
      await purgeExceptOn(t, client, keeper);
      await assertAllHave(cluster, 5);
      assert.deepEqual(repaired(cluster), [keeper.name]);
      assert.deepEqual(await quarantined(cluster, keeper), storage === 'file' ? ['stream S'] : []);
    });
  }
}

test('two replicas are still witnesses after all servers have lost power', async (t) => {
  const { cluster, client, n3 } = await withStream();
  await fill(client);
  await purgeExceptOn(t, client, n3);
  await cluster.sleep(1000);
  for (const node of cluster.nodes) node.powerCut();
  await cluster.startAll();
  await assertAllHave(cluster, 5);
  assert.deepEqual(repaired(cluster), ['n3']);
});

test('while the second witness is down, the first one does not copy purged messages', async (t) => {
  const { cluster, client, n1, n2, n3 } = await withStream();
  await fill(client);
  await purgeExceptOn(t, client, n3);
  await cluster.sleep(1000);
  await n2.stop();
  await cluster.sleep(90_000);
  assert.deepEqual([n1, n3].map(countOn), [5, 20]);
  assert.equal(logged(n1, /a replica that has not responded yet is needed/).length, 1);
  await n2.start();
  await assertAllHave(cluster, 5);
  assert.deepEqual(repaired(cluster), ['n3']);
});

test('a witness that has restarted also waits for the second one, of which it knows nothing', async (t) => {
  const { cluster, client, n1, n2, n3 } = await withStream();
  await fill(client);
  await purgeExceptOn(t, client, n3);
  await cluster.sleep(1000);
  for (const node of cluster.nodes) node.powerCut();
  for (const node of [n1, n3]) await node.start();
  await cluster.sleep(120_000);
  assert.deepEqual([n1, n3].map(countOn), [5, 20]);
  for (const node of [n1, n3])
    assert.equal(logged(node, /a replica that has not responded yet is needed/).length, 1);
  await n2.start();
  await assertAllHave(cluster, 5);
  assert.deepEqual(repaired(cluster), ['n3']);
});

for (const end of ['stop', 'powerCut'] as const) {
  test(`a replica and its copy do not outvote the third, also after a ${end} of the copy`, async (t) => {
    const { cluster, client, n1, n3 } = await withStream();
    const releaseChecks = holdChecks(t);
    await n3.stop();
    await fill(client);
    streamReplicaOf(streamOn(n1)).store.local.stageRemove(4, 'delete');
    await client.store('S.x');
    await catchUpBySnapshot(cluster, n3);
    assert.deepEqual(cluster.nodes.map(countOn), [20, 21, 20]);
    await n3[end]();
    await n3.start();
    releaseChecks();
    await assertAllHave(cluster, 21);
    assert.deepEqual(repaired(cluster), ['n1', 'n3']);
  });
}

test('a replica and its copy do not outvote the third when the copy has lost the list of its sources', async (t) => {
  const { cluster, client, n1, n3 } = await withStream();
  const releaseChecks = holdChecks(t);
  await n3.stop();
  await fill(client);
  streamReplicaOf(streamOn(n1)).store.local.stageRemove(4, 'delete');
  await client.store('S.x');
  await catchUpBySnapshot(cluster, n3);
  await n3.stop();
  n3.disk.unlinkSync(filesOfKind(n3, 'copy sources')[0]!);
  await n3.start();
  releaseChecks();
  await assertAllHave(cluster, 21);
  assert.deepEqual(repaired(cluster), ['n1', 'n3']);
});

test('a replica that was in doubt is no witness until all replicas were equal', async (t) => {
  const { cluster, client, n1, n2, n3 } = await withStream();
  const releaseChecks = holdChecks(t);
  await fill(client);
  await n3.wipe();
  await n3.start();
  await cluster.sleep(10_000);
  for (const node of [n1, n3]) streamReplicaOf(streamOn(node)).store.local.stageRemove(4, 'delete');
  await client.store('S.x');
  releaseChecks();
  await assertAllHave(cluster, 21);
  assert.deepEqual(logged(n2, / was repaired /), []);
});

test('a copy is a witness again once all replicas were equal', async (t) => {
  const { cluster, client, n2, n3 } = await withStream();
  const releaseChecks = holdChecks(t);
  await n3.stop();
  await fill(client);
  await catchUpBySnapshot(cluster, n3);
  releaseChecks();
  await assertAllHave(cluster, 20);
  await purgeExceptOn(t, client, n2);
  await assertAllHave(cluster, 5);
  assert.deepEqual(repaired(cluster), ['n2']);
});

test('a copy is a witness against the replica that it has copied', async (t) => {
  const { cluster, client, n1, n3 } = await withStream();
  const releaseChecks = holdChecks(t);
  await n3.stop();
  await fill(client);
  await catchUpBySnapshot(cluster, n3);
  await purgeExceptOn(t, client, n1);
  releaseChecks();
  await assertAllHave(cluster, 5);
  assert.deepEqual(repaired(cluster), ['n1']);
});

test('beside a version that reports no sources, all replicas follow its rule that more messages win', async (t) => {
  const { cluster, n2, n3 } = await withStream();
  const { self } = streamReplicaOf(streamOn(n2)).parts.checks;
  patchesOf(t).around(CheckExchange, 'notify', (exchange, notify, _members, report) => {
    if (exchange.self === self) report.copiedFrom = undefined;
    return notify();
  });
  const client = await lead(cluster, 'S', n2);
  await fill(client);
  await purgeExceptOn(t, client, n3);
  await assertAllHave(cluster, 20);
});

test('a replica that only has fewer messages is not called damaged, also after a restart', async (t) => {
  const { cluster, client, n3 } = await withStream();
  const patches = patchesOf(t);
  patches.around(StoreRepair, 'repair', async () => {});
  await fill(client);
  await cluster.sleep(1000);
  streamReplicaOf(streamOn(n3)).store.local.stageRemove(4, 'delete');
  await client.store('S.x');
  await cluster.sleep(60_000);
  for (const starts of [1, 2]) {
    const { differs, state } = streamReplicaOf(streamOn(n3));
    assert.deepEqual({ differs, state }, { differs: true, state: 'lacking' });
    assert.equal(logged(n3, /has fewer messages on this server/).length, starts);
    await n3.stop();
    if (starts === 2) patches.undo();
    await n3.start();
    await cluster.sleep(5000);
  }
  await assertAllHave(cluster, 21);
  assert.deepEqual(logged(n3, /damaged|remove/), []);
  assert.equal(logged(n3, /repaired from its peers: 1 messages were fetched/).length, 1);
});
