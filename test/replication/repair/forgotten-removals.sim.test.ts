/** A replica that may have forgotten a removal does not serve, lead or fill others until it has been compared with a sound one. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Correction } from '../../../src/jetstream/replication/stream/correction.ts';
import type { StoreFileKind } from '../../../src/store/store-files.ts';
import { findingsOf } from '../../dashboard/sim-findings.ts';
import { type Damage, damageFile, filesOfKind } from '../../sim/replication/damage.ts';
import type { JsClient } from '../harness/js-client.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { healthOf, quarantined, store } from '../meta/reconcile-world.ts';
import { sameEverywhere, update } from '../steps/stream-works.ts';
import { logged, patchesOf, streamOn, untilHealthy, withStream } from './healing-steps.ts';

const bucket = { max_msgs_per_subject: 1, allow_direct: true };
const kept = ['1 S.kept', '4 S.last'];
const waits = /must be compared with another replica/;

/** A limit removes message 2. No start can work that out again, because message 3 is deleted. */
async function overwriteAndDelete(client: JsClient): Promise<void> {
  await client.store('S.kept', 'kept');
  for (const value of ['OLD', 'new']) await client.store('S.x', value);
  await client.store('S.last', 'last');
  await client.api('STREAM.MSG.DELETE.S', { seq: 3, no_erase: true });
}

async function withRemovedValue(options = {}) {
  const world = await withStream(bucket, options);
  await overwriteAndDelete(world.client);
  await world.cluster.sleep(8000);
  return world;
}

function damage(node: SimJsNode, kind: StoreFileKind, how: Damage): void {
  const paths = filesOfKind(node, kind);
  assert.ok(paths.length > 0, `there is no ${kind}`);
  for (const path of paths) damageFile(node, path, how, new Map());
}

async function loseJournals(...nodes: SimJsNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.kill()));
  for (const node of nodes) damage(node, 'journal', 'emptied');
}

async function assertNotServed(cluster: SimJsCluster, node: SimJsNode): Promise<void> {
  const client = cluster.client(node);
  const responses = client.collect('got');
  for (let i = 0; i < 100; i++) {
    client.publish('$JS.API.DIRECT.GET.S.S.x', '', {}, 'got');
    await cluster.sleep(250);
  }
  assert.equal(responses.filter(({ payload }) => payload.toString() === 'OLD').length, 0);
}

async function healed(cluster: SimJsCluster): Promise<string[]> {
  await cluster.startAll();
  for (const node of cluster.nodes) await untilHealthy(cluster, node, 60_000);
  for (const node of cluster.nodes) assert.deepEqual(await quarantined(cluster, node), []);
  return sameEverywhere(cluster, 'S');
}

const damages = ['bit flip', 'truncated', 'emptied', 'missing'] as const;

for (const how of damages) {
  test(`a removed value is not served after damage to the journal: ${how}`, async () => {
    const { cluster, n2, n3 } = await withRemovedValue();
    await n2.stop();
    await n3.kill();
    damage(n3, 'journal', how);
    await n3.start();
    await assertNotServed(cluster, n3);
    assert.deepEqual(await healed(cluster), kept);
  });

  test(`a removed value is not served after damage to tnatsd-gone.db: ${how}`, async () => {
    const { cluster, n2, n3 } = await withRemovedValue();
    // The start after the first crash moves the notes of the journal into that file.
    await n3.kill();
    await n3.start();
    await cluster.sleep(15_000);
    await n2.stop();
    await n3.kill();
    damage(n3, 'gone messages', how);
    await n3.start();
    await assertNotServed(cluster, n3);
    assert.equal(await healthOf(cluster, n3), 'ok');
    assert.deepEqual(await healed(cluster), kept);
  });

  test(`a replica waits for a comparison after damage to its correction: ${how}`, async (t) => {
    const { cluster, client, n1, n3 } = await withStream(bucket);
    const patches = patchesOf(t);
    patches.around(Correction, 'apply', () => undefined);
    await n3.stop();
    await overwriteAndDelete(client);
    assert.ok(await cluster.time.drive(streamReplicaOf(streamOn(n1)).group.snapshots.take()));
    await cluster.sleep(1000);
    await n3.start();
    await cluster.sleep(5000);
    await n3.stop();
    patches.undo();
    damage(n3, 'correction', how);
    await n3.start();
    assert.deepEqual(await healed(cluster), kept);
    assert.equal(logged(n3, /was compared with another replica/).length, 1);
  });
}

test('a removed value is not served when the journal is lost together with its witness', async () => {
  const { cluster, n3 } = await withRemovedValue();
  await n3.kill();
  for (const kind of ['journal', 'witness'] as const) damage(n3, kind, 'missing');
  await n3.start();
  await assertNotServed(cluster, n3);
  assert.deepEqual(await healed(cluster), kept);
});

test('after an ordinary crash or power failure, no replica waits for a comparison', async () => {
  const { cluster, n1, n2, n3 } = await withRemovedValue();
  await n1.kill();
  for (const node of [n2, n3]) node.powerCut();
  assert.deepEqual(await healed(cluster), kept);
  for (const node of cluster.nodes) assert.deepEqual(logged(node, /may have forgotten/), []);
});

/** With five servers the meta group goes on, whatever happens to the three of the stream. */
async function onThreeOfFive() {
  const own = (index: number): string => (index < 3 ? 'server_tags: [data]' : '');
  const world = await withStream({ ...bucket, placement: { tags: ['data'] } }, { servers: 5, own });
  await overwriteAndDelete(world.client);
  await world.cluster.sleep(8000);
  return world;
}

/** n1 is down, and n2 and n3 lose their journals one after the other. */
async function withoutSoundReplica(world: Awaited<ReturnType<typeof withStream>>): Promise<void> {
  const { cluster, n1, n2, n3 } = world;
  await n1.stop();
  await cluster.metaLeader();
  await loseJournals(n2);
  // n3 keeps the meta group going, but must not become the sound replica for n2.
  await cluster.time.drive(streamReplicaOf(streamOn(n3)).group.end());
  await n2.start();
  await cluster.sleep(20_000);
  await loseJournals(n3);
  await n3.start();
  await cluster.sleep(20_000);
}

test('replicas wait for the sound one across restarts, say so, and deliver nothing to consumers', async () => {
  const world = await onThreeOfFive();
  const { cluster, client, n1, n2, n3 } = world;
  const names = ['R3', 'A', 'B', 'C', 'D', 'E', 'F'];
  for (const name of names) {
    const config = { durable_name: name, ack_policy: 'none', num_replicas: name === 'R3' ? 3 : 1 };
    await client.api(`CONSUMER.CREATE.S.${name}`, { stream_name: 'S', config });
  }
  await cluster.sleep(8000);
  await withoutSoundReplica(world);
  const reader = cluster.client(cluster.node('n4'));
  const delivered = reader.collect('pulled');
  const pull = (): void => {
    for (const name of names)
      reader.publish(`$JS.API.CONSUMER.MSG.NEXT.S.${name}`, '10', {}, 'pulled');
  };
  for (const end of ['stop', 'kill'] as const) {
    pull();
    await cluster.sleep(90_000);
    for (const node of [n2, n3]) {
      await node[end]();
      await node.start();
      await assertNotServed(cluster, node);
      assert.match(await healthOf(cluster, node), waits);
    }
  }
  const { findings } = await findingsOf(cluster, n3);
  assert.ok(findings.some(({ kind, stream }) => kind === 'replica_unverified' && stream === 'S'));
  await n1.start();
  for (const node of [n1, n2, n3]) await untilHealthy(cluster, node, 60_000);
  pull();
  await cluster.sleep(3000);
  const values = delivered.map(({ payload }) => payload.toString()).filter(Boolean);
  assert.deepEqual(values.sort(), names.flatMap(() => ['kept', 'last']).sort());
});

test('the stream goes on when the server of its only sound replica is removed', async () => {
  const world = await onThreeOfFive();
  const { cluster, n2, n3 } = world;
  await withoutSoundReplica(world);
  await cluster.metaLeader();
  await cluster.client(n2, 'SYS').api('SERVER.REMOVE', { peer: 'n1' });
  for (const node of [n2, n3]) await untilHealthy(cluster, node, 90_000);
  assert.equal(await cluster.client(n2).store('S.next'), 5);
});

for (const seed of [1, 2, 3]) {
  test(`when all journals are lost, the longest copy goes on: seed ${seed}`, async () => {
    const { cluster, client, n1, n2, n3 } = await withRemovedValue({ seed });
    await loseJournals(n3);
    await client.store('S.late');
    await cluster.sleep(8000);
    await loseJournals(n1, n2);
    assert.ok((await healed(cluster)).includes('5 S.late'));
    assert.equal(cluster.nodes.flatMap((node) => logged(node, /no sound replica/)).length, 1);
    assert.equal(await cluster.client().store('S.next'), 6);
  });

  test(`a sound replica that has missed messages does not undo them: seed ${seed}`, async () => {
    const { cluster, client, n1, n2, n3 } = await withRemovedValue({ seed });
    await n3.stop();
    await client.store('S.late');
    await cluster.sleep(8000);
    await loseJournals(n1, n2);
    assert.ok((await healed(cluster)).includes('5 S.late'));
  });
}

test('a replica is compared while the stream is written, purged and changed', async () => {
  const { cluster, client, n3 } = await withRemovedValue();
  const config = { durable_name: 'C', ack_policy: 'explicit', filter_subject: 'S.busy.*' };
  await client.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
  await cluster.sleep(8000);
  await loseJournals(n3);
  await cluster.metaLeader();
  await update(client, { max_msgs: 100 });
  await n3.start();
  for (let i = 0; logged(n3, /was compared with another replica/).length === 0; i++) {
    assert.ok(i < 5000, 'the comparison ends under load');
    await client.store(`S.busy.${i % 7}`);
    if (i % 3 === 0) await client.api('STREAM.PURGE.S', { filter: 'S.busy.*' });
  }
  assert.deepEqual((await healed(cluster)).slice(0, 2), kept);
});

for (const [name, text, repair] of [
  ['damaged.tnatsd', 'to be repaired\n', /is damaged on this server/],
  ['damaged.tnatsd', 'to fetch messages that another replica has\n', /has fewer messages/],
  ['outvoted.tnatsd', 'to be repaired\n', /the previous files are kept/],
  ['unreadable.tnatsd', 'S-R3F-group\n7.blk', /has fewer messages/],
] as const) {
  test(`the mark ${name} of an older version still leads to a repair: ${repair.source}`, async () => {
    const { cluster, n3 } = await withRemovedValue();
    for (const node of cluster.nodes) await node.stop();
    const path = `${store}/A/streams/S/${name}`;
    n3.disk.writeFileSync(path, text);
    await n3.start();
    await cluster.sleep(10_000);
    n3.powerCut();
    await cluster.startAll();
    await cluster.until('the repair', () => logged(n3, /was repaired/).length === 1);
    assert.notDeepEqual(logged(n3, repair), []);
    assert.equal(n3.disk.existsSync(path), false);
  });
}
