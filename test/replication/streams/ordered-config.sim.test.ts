/** Each operation is applied under the configuration under which its leader accepted it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCombinations } from '../../../src/base/test-support/sample.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { MetaGroup } from '../../../src/jetstream/meta/group/meta-group.ts';
import { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import { LoggedExpiry } from '../../../src/jetstream/replication/stream/logged-expiry.ts';
import { OrderedConfig } from '../../../src/jetstream/replication/stream/ordered-config.ts';
import { StreamIngest } from '../../../src/jetstream/stream/ingest.ts';
import type { Patches } from '../../sim/replication/patches.ts';
import { copiesOf, differenceOf } from '../../sim/replication/replicas.ts';
import type { JsClient } from '../harness/js-client.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { logged, patchesOf, streamOn, untilHealthy, withStream } from '../repair/healing-steps.ts';
import { create, messagesOf, update } from '../steps/stream-works.ts';

async function fill(client: JsClient, count: number, headers = {}): Promise<void> {
  for (let i = 0; i < count; i++) await client.store(`S.${i % 3}`, 'x', { headers });
}

/** Before the servers could notice a difference, and mend it. */
async function assertEqual(cluster: SimJsCluster, messages: number): Promise<void> {
  for (const node of cluster.nodes) await untilHealthy(cluster, node);
  await cluster.sleep(1500);
  assert.equal(await cluster.time.drive(differenceOf(copiesOf(cluster, 'S'))), undefined);
  assert.equal(streamOn(cluster.node('n1')).store.state().msgs, messages);
  assert.deepEqual(
    cluster.nodes.flatMap((node) => logged(node, /differs/)),
    [],
  );
}

async function leadMeta(cluster: SimJsCluster, node: SimJsNode): Promise<void> {
  if ((await cluster.metaLeader()) === node) return;
  await cluster
    .client(node, 'SYS')
    .api('META.LEADER.STEPDOWN', { placement: { preferred: node.name } });
  assert.equal((await cluster.metaLeader()).name, node.name);
}

/** Nothing of the meta group reaches it any more but heartbeats without news. */
function freezeMeta(patches: Patches, node: SimJsNode): void {
  const { meta } = clusterOf(node.jetstream)!;
  patches.around(RaftGroup, 'receive', (group, receive) => group === meta.group || receive());
  patches.around(MetaGroup, 'apply', (group, apply) => group === meta || apply());
}

const rollup = { 'Nats-Rollup': 'sub' };
const changes: Record<
  string,
  { from: object; before?: object; to: object; after?: object; left: number }
> = {
  'a raised limit': { from: { max_msgs: 4 }, to: { max_msgs: 100 }, left: 16 },
  'a lowered limit': {
    from: {},
    to: { max_msgs_per_subject: 2, discard: 'new', discard_new_per_subject: false },
    left: 6,
  },
  'another transform': {
    from: { subject_transform: { dest: 'a.>' } },
    to: { subject_transform: { dest: 'b.>' } },
    left: 24,
  },
  'rollups that are allowed': { from: {}, to: { allow_rollup_hdrs: true }, after: rollup, left: 3 },
  'rollups that are allowed no more': {
    from: { allow_rollup_hdrs: true },
    before: rollup,
    to: { allow_rollup_hdrs: false },
    left: 15,
  },
  'a longer age': {
    from: { max_age: 15e9, duplicate_window: 1e9 },
    to: { max_age: 3600e9 },
    left: 24,
  },
  'a TTL that is allowed': {
    from: {},
    to: { allow_msg_ttl: true },
    after: { 'Nats-TTL': '2s' },
    left: 12,
  },
};

for (const { name, how } of sampleCombinations(
  { name: Object.keys(changes), how: ['pause', 'kill'] },
  8,
)) {
  const { from, before, to, after, left } = changes[name]!;
  test(`${name} takes effect at the same message on a replica that lags: ${how}`, async () => {
    const { cluster, client, n1, n3 } = await withStream(from);
    await leadMeta(cluster, n1);
    await fill(client, 6, before);
    await cluster.sleep(1000);
    await n3[how]();
    await fill(client, 6, before);
    await update(client, to);
    await fill(client, 12, after);
    await cluster.sleep(20_000);
    n3.resume();
    await cluster.startAll();
    await assertEqual(cluster, left);
  });
}

test('a snapshot tells the configuration of its moment', async () => {
  const { cluster, client, n3 } = await withStream({ subject_transform: { dest: 'a.>' } });
  await n3.stop();
  // It may have been the meta leader, and a request during the election gets no response.
  await cluster.metaLeader();
  await update(client, { subject_transform: { dest: 'b.>' } });
  await fill(client, 3);
  await cluster.sleep(125_000);
  await fill(client, 3);
  await update(client, { subject_transform: { dest: 'c.>' } });
  await fill(client, 3);
  await n3.start();
  await assertEqual(cluster, 9);
});

test('a start that applies the log again does not bring back an earlier limit', async () => {
  const { cluster, client, n3 } = await withStream({ max_msgs: 100 });
  await update(client, { max_msgs: 2 });
  await update(client, { max_msgs: 50 });
  await fill(client, 10);
  await cluster.sleep(2000);
  await n3.kill();
  await n3.start();
  await assertEqual(cluster, 10);
});

test('messages that come while a change is on its way are judged under the new configuration', async () => {
  const { cluster, client } = await withStream({ max_msgs: 5, discard: 'old' });
  cluster.platform.network.link.latencyMs = 5;
  await fill(client, 5);
  const updated = update(client, { discard: 'new' });
  const answers = [];
  for (let i = 0; i < 80; i++, await cluster.sleep(1)) answers.push(client.ask('S.x'));
  await updated;
  // One that was accepted as if old messages could go would be a sixth.
  assert.ok((await Promise.all(answers)).at(-1).error);
  await assertEqual(cluster, 5);
});

test('a leader that has not heard of a change does not take it back', async (t) => {
  const { cluster, client, n1, n3 } = await withStream({ max_msgs: 4 });
  await leadMeta(cluster, n1);
  const patches = patchesOf(t);
  freezeMeta(patches, n3);
  await update(client, { max_msgs: 100 });
  await fill(client, 10);
  await client.api('STREAM.LEADER.STEPDOWN.S', { placement: { preferred: 'n3' } });
  await cluster.until('n3 leads', () => streamOn(n3).leads, 2000);
  await fill(client, 10);
  patches.undo();
  await assertEqual(cluster, 20);
});

test('a change that its leader never proposed is made by the next one, also if that cannot read its assignment at first', async (t) => {
  const { cluster, client, n1, n2 } = await withStream({ max_msgs: 4 });
  await leadMeta(cluster, n2);
  const patches = patchesOf(t);
  patches.around(
    OrderedConfig,
    'propose',
    (config, propose) => config['parts'].stream === streamOn(n1) || propose(),
  );
  const { config } = await client.api('STREAM.INFO.S');
  await client.tryApi('STREAM.UPDATE.S', { ...config, max_msgs: 100 });
  const { meta } = clusterOf(n2.jetstream)!;
  meta['recovery'] = 'replaying';
  await client.api('STREAM.LEADER.STEPDOWN.S', { placement: { preferred: 'n2' } });
  await cluster.until('n2 leads', () => streamOn(n2).leads);
  meta['recovery'] = 'confirmed';
  await cluster.sleep(1000);
  await fill(client, 10);
  await assertEqual(cluster, 10);
});

test('a new replica that passes through earlier configurations deletes no consumer of a source', async () => {
  const { cluster, client, n3 } = await withStream();
  await create(client, 'WORK', { retention: 'workqueue' });
  await update(client, { sources: [{ name: 'WORK' }] });
  await cluster.until(
    'its consumer',
    async () => (await client.api('CONSUMER.NAMES.WORK')).total === 1,
  );
  const deletions = client.collect('$JS.API.CONSUMER.DELETE.>');
  await n3.wipe();
  await n3.start();
  await assertEqual(cluster, 0);
  assert.deepEqual(deletions, []);
});

test('clocks that differ make no difference in what expires, or in what limits take afterwards', async () => {
  const { cluster, client, n2, n3 } = await withStream({ max_msgs: 6, allow_msg_ttl: true });
  n2.clockOffsetMs = 30_000;
  n3.clockOffsetMs = -30_000;
  await fill(client, 3);
  await fill(client, 3, { 'Nats-TTL': '5s' });
  await cluster.sleep(3000);
  await fill(client, 2);
  await cluster.sleep(3000);
  await fill(client, 2);
  await assertEqual(cluster, 5);
});

const withMarkers = {
  allow_msg_ttl: true,
  subject_delete_marker_ttl: 60e9,
  max_age: 5e9,
  duplicate_window: 1e9,
};

test('a marker does not roll up a message that was on its way when its subject became empty', async (t) => {
  const { cluster, client, n1 } = await withStream(withMarkers);
  await client.store('S.a', 'old');
  let stored: Promise<number> | undefined;
  patchesOf(t).around(LoggedExpiry, 'propose', (_expiry, propose) => {
    propose();
    stored ??= client.store('S.a', 'new');
  });
  cluster.platform.network.link.latencyMs = 2;
  await cluster.sleep(6000);
  assert.equal(await stored, 2);
  assert.equal(streamOn(n1).store.state().lastSequence, 2);
  await assertEqual(cluster, 1);
});

test('the next leader publishes the markers that its predecessor owed', async (t) => {
  const { cluster, client, n1 } = await withStream(withMarkers);
  await client.store('S.a');
  patchesOf(t).around(
    StreamIngest,
    'publishInternal',
    (ingest, publish) => ingest.stream === streamOn(n1) || publish(),
  );
  await cluster.sleep(6000);
  for (let i = 0; i < 2; i++) {
    await client.api('STREAM.LEADER.STEPDOWN.S', {
      placement: { preferred: i === 0 ? 'n2' : 'n3' },
    });
    await cluster.leaderOf('S');
  }
  const { message } = await client.api('STREAM.MSG.GET.S', { last_by_subj: 'S.a' });
  assert.equal(message.seq, 2);
  assert.match(atob(message.hdrs), /Nats-Marker-Reason: MaxAge/);
});

for (const hasSnapshot of [false, true]) {
  test(`markers are still owed after all servers have crashed; snapshot: ${hasSnapshot}`, async (t) => {
    const { cluster, client } = await withStream({
      ...withMarkers,
      max_age: 0,
      max_msgs_per_subject: 1,
    });
    const crash = async (): Promise<void> => {
      for (const node of cluster.nodes) node.powerCut();
      patches.undo();
      await cluster.form();
      await cluster.leaderOf('S');
      await cluster.sleep(1000);
    };
    const held = async () =>
      (await messagesOf(cluster.client(), 'S')).map(({ seq, subject }) => `${seq} ${subject}`);
    await client.store('S.a', '', { headers: { 'Nats-TTL': '1s' } });
    await client.store('S.b', '', { headers: { 'Nats-TTL': '3s' } });
    await cluster.sleep(2000);
    const patches = patchesOf(t);
    patches.around(StreamIngest, 'publishInternal', () => {});
    await cluster.sleep(2000);
    assert.deepEqual(await held(), ['3 S.a']);
    for (const node of hasSnapshot ? cluster.nodes : [])
      assert.ok(await cluster.time.drive(streamReplicaOf(streamOn(node)).group.snapshots.take()));
    await cluster.sleep(100);
    await crash();
    assert.deepEqual(await held(), ['3 S.a', '4 S.b']);
    await cluster.client().api('STREAM.MSG.DELETE.S', { seq: 4 });
    await cluster.sleep(1000);
    await crash();
    assert.deepEqual(await held(), ['3 S.a'], 'a marker is published only once');
  });
}

test('after a long rest much expires, in entries of bounded work', async () => {
  const { cluster, client } = await withStream({ max_age: 600e9 });
  for (let i = 0; i < 50; i++, await cluster.sleep(2000)) await client.store('S.x');
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  await cluster.sleep(3_600_000);
  await cluster.startAll();
  await cluster.leaderOf('S');
  await assertEqual(cluster, 0);
});

for (const [num_replicas, storage] of [
  [1, 'file'],
  [1, 'memory'],
  [3, 'file'],
]) {
  test(`messages above a lowered max_age stay expired when it is raised at once: ${num_replicas}, ${storage}`, async () => {
    const { cluster, client } = await withStream();
    await client.api('STREAM.DELETE.S');
    await create(client, 'S', { num_replicas, storage });
    await cluster.leaderOf('S');
    for (let round = 0; round < 12; round++, await cluster.sleep(1000))
      await Promise.all(Array.from({ length: 300 }, () => client.store('S.old')));
    await cluster.sleep(5000);
    await client.store('S.new');
    await update(client, { num_replicas, storage, max_age: 3e9, duplicate_window: 1e9 });
    await update(client, { num_replicas, storage, max_age: 0 });
    await cluster.sleep(5000);
    assert.equal((await client.api('STREAM.INFO.S')).state.messages, 1);
    if (num_replicas === 3) await assertEqual(cluster, 1);
  });
}

test('a consumer is not led by a member that has not heard of its new filter', async (t) => {
  const { cluster, client, n1, n3 } = await withStream();
  await leadMeta(cluster, n1);
  const filter = (filter_subject: string) =>
    client.api('CONSUMER.CREATE.S.C', {
      stream_name: 'S',
      config: { durable_name: 'C', ack_policy: 'explicit', filter_subject },
    });
  await filter('S.0');
  if ((await cluster.leaderOf('S', 'C')) === n3) await client.api('CONSUMER.LEADER.STEPDOWN.S.C');
  await cluster.leaderOf('S', 'C');
  freezeMeta(patchesOf(t), n3);
  await filter('S.*');
  await client.api('CONSUMER.LEADER.STEPDOWN.S.C', { placement: { preferred: 'n3' } });
  await fill(client, 6);
  const got: string[] = [];
  await cluster.until(
    'messages',
    async () => got.push(...(await client.fetch('S', 'C', 6)).map(({ subject }) => subject)) > 0,
  );
  assert.equal(got.length, 6);
});

test('a STATSZ of a cluster names the features of tnatsd in a header', async () => {
  const { cluster, n1, n2 } = await withStream();
  const answer = await cluster.client(n1, 'SYS').request('$SYS.REQ.SERVER.PING.STATSZ');
  assert.match(
    answer!.header,
    /Tnatsd-Features: ordered_config,known_consumers,replica_check,copy_poll,order,dead_letter,read_consistency,keep_subjects,clock_check,atomic_restore,balance,offload_history,offload_peers,handover,safe_moves,sleep,creation_mark,store_progress,readers,claims\r\n/,
  );
  assert.ok(
    clusterOf(n1.jetstream)!.peers.table.hasFeature(clusterOf(n2.jetstream)!.self, 'replica_check'),
  );
});
