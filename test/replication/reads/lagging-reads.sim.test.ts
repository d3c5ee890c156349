/** A consumer with one replica, such as an ordered one, is placed on a server whose replica of the stream is behind. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import type { JsClient } from '../harness/js-client.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { patchesOf, streamOn, withStream } from '../repair/healing-steps.ts';

/** These servers receive nothing from the stream's group until the returned function is called. */
function deafen(t: TestContext, ...nodes: SimJsNode[]): () => void {
  const groups = nodes.map((node) => streamReplicaOf(streamOn(node)).group);
  const patches = patchesOf(t);
  patches.around(RaftGroup, 'receive', (group, receive) => groups.includes(group) || receive());
  return () => patches.undo();
}

/** Creates enough consumers that each server gets some. Resolves with the distinct pairs of server and pending count. */
async function pendingByServer(client: JsClient): Promise<string[]> {
  const body = { stream_name: 'S', config: { ack_policy: 'explicit', mem_storage: true } };
  const infos = await Promise.all(
    Array.from({ length: 20 }, () => client.api('CONSUMER.CREATE.S', body, { timeoutMs: 20_000 })),
  );
  return [...new Set(infos.map((info) => `${info.cluster.leader}: ${info.num_pending}`))].sort();
}

/** The distinct pending counts of readers whose clients are on each of the servers. */
async function pendingOfReaders(cluster: SimJsCluster): Promise<number[]> {
  const body = { stream_name: 'S', config: { ack_policy: 'none' } };
  const infos = await Promise.all(
    cluster.nodes.map((node) =>
      cluster.client(node).api('CONSUMER.CREATE.S', body, { timeoutMs: 20_000 }),
    ),
  );
  return [...new Set(infos.map((info) => info.num_pending))];
}

const everywhere = (count: number): string[] => ['n1', 'n2', 'n3'].map((n) => `${n}: ${count}`);

test('a consumer on a follower waits for the messages that were acknowledged before', async (t) => {
  const { cluster, client, n3 } = await withStream();
  await client.store('S.a');
  cluster.time.after(3000, deafen(t, n3));
  await client.store('S.a');
  assert.deepEqual(await pendingOfReaders(cluster), [2]);
  assert.deepEqual(await pendingByServer(client), everywhere(2));
});

test('so does a consumer on a leader that does not know that it was replaced', async (t) => {
  const { cluster, client, n1, n2, n3 } = await withStream();
  await client.store('S.a');
  const hear = deafen(t, n1);
  // It sends no heartbeats either, and does not notice that it has no majority.
  const { group } = streamReplicaOf(streamOn(n1));
  Object.defineProperty(group, 'dueMs', { value: Number.POSITIVE_INFINITY });
  await cluster.until('a new leader', () => streamOn(n2).leads || streamOn(n3).leads);
  assert.ok(streamOn(n1).leads);
  client.publish('S.a');
  await cluster.until('its message', () => streamOn(n2).store.state().msgs === 2);
  cluster.time.after(500, hear);
  const both = await Promise.all([pendingByServer(client), pendingOfReaders(cluster)]);
  assert.deepEqual(both, [everywhere(2), [2]]);
});

async function withoutLeader(t: TestContext, config: object = {}) {
  const { cluster, client, n1, n2, n3 } = await withStream(config);
  await client.store('S.a');
  await cluster.sleep(2000);
  deafen(t, n1, n2, n3);
  await cluster.until('no leader', () => !streamOn(n1).leads, 60_000);
  await cluster.sleep(15_000);
  return { cluster, client };
}

test('without a leader it is refused', async (t) => {
  const { cluster, client } = await withoutLeader(t);
  await assert.rejects(pendingOfReaders(cluster), /"err_code":10008/);
  await assert.rejects(pendingByServer(client), /"err_code":10008/);
});

test('without a leader it begins after ten seconds, if the stream allows stale reads', async (t) => {
  const metadata = { 'tnatsd.read_consistency': 'stale' };
  const { cluster, client } = await withoutLeader(t, { metadata });
  const beganMs = cluster.time.nowMs();
  assert.deepEqual(await pendingByServer(client), everywhere(1));
  assert.equal(Math.round((cluster.time.nowMs() - beganMs) / 1000), 10);
  assert.deepEqual(await pendingOfReaders(cluster), [1]);
});

test('replicas that are current cause no wait', async () => {
  const { cluster, client } = await withStream();
  await client.store('S.a');
  const beganMs = cluster.time.nowMs();
  assert.deepEqual(await pendingByServer(client), everywhere(1));
  assert.ok(cluster.time.nowMs() - beganMs < 20);
});
