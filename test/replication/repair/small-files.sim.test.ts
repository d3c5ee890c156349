/** What a member makes of its marks and its sources after damage, and after another program has had the store. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { HighwayKey, hashedContent, withHash } from '../../../src/codec/highway-hash.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { CheckPace } from '../../../src/jetstream/replication/check/check-pace.ts';
import type { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import { RaftCore } from '../../../src/raft/raft-core.ts';
import type { StoreFileKind } from '../../../src/store/store-files.ts';
import { damageFile, filesOfKind, withoutChecksum } from '../../sim/replication/damage.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { quarantined } from '../meta/reconcile-world.ts';
import { update } from '../steps/stream-works.ts';
import { logged, patchesOf, streamOn, untilHealthy, withStream } from './healing-steps.ts';

const groupOn = (node: SimJsNode): RaftGroup => streamReplicaOf(streamOn(node)).group;

/** n3 has lost its disk, and has caught up. No comparison has made it independent again. */
async function refilled(t: TestContext) {
  const world = await withStream();
  const { cluster, client, n3 } = world;
  const checks = patchesOf(t);
  checks.around(CheckPace, 'ask', () => {});
  await n3.wipe();
  await n3.start();
  await untilHealthy(cluster, n3);
  const config = { durable_name: 'C', ack_policy: 'explicit' };
  await client.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
  await update(client, { max_msgs: 100 });
  await client.store('S.x');
  await cluster.sleep(3000);
  return { ...world, deafness: patchesOf(t), releaseChecks: () => checks.undo() };
}

type World = Awaited<ReturnType<typeof refilled>>;

/** Starts n3, whose stream and consumer hear nothing, so that nobody can end a doubt. Returns how its replica stands. */
async function startDeaf({ cluster, n3, deafness }: World): Promise<string> {
  deafness.undo();
  deafness.around(RaftCore, 'receive', (core, receive) => {
    const groups = [...(clusterOf(n3.jetstream)?.groups.all.values() ?? [])];
    if (!groups.some((group) => group.core === core && group.name !== '_meta_')) receive();
  });
  await n3.start();
  await cluster.sleep(8000);
  const { core, sources } = groupOn(n3);
  const independence = sources.peers?.length === 0 ? 'independent' : 'not independent';
  return core.isInDoubt ? `in doubt, ${independence}` : independence;
}

function remove(node: SimJsNode, ...kinds: StoreFileKind[]): void {
  for (const kind of kinds) {
    assert.notDeepEqual(filesOfKind(node, kind), [], kind);
    for (const path of filesOfKind(node, kind)) node.disk.unlinkSync(path);
  }
}

/** Only the marks say that n3 is in doubt: its logs are complete. The files are those that version 0.7.0 writes. */
function markInDoubt(node: SimJsNode): void {
  for (const path of filesOfKind(node, 'marks'))
    node.disk.writeFileSync(path, '{"isJoining":false,"isInDoubt":true}');
}

/** Leaves the store as version 0.7.0 would: no checksums, and no names of files in the ledger. */
function toOlderForm(node: SimJsNode): void {
  const { disk } = node;
  const kinds: StoreFileKind[] = [
    'remembered peers',
    'marks',
    'copy sources',
    'stream owner',
    'consumer owner',
    'configuration index',
  ];
  for (const kind of kinds) {
    assert.notDeepEqual(filesOfKind(node, kind), [], kind);
    for (const path of filesOfKind(node, kind))
      disk.writeFileSync(path, withoutChecksum(disk.readFileSync(path)));
  }
  const key = HighwayKey.from('tnatsd promises 1');
  const [path] = filesOfKind(node, 'ledger');
  const ledger = JSON.parse(hashedContent(key, disk.readFileSync(path!))!.toString());
  for (const promised of Object.values<unknown[]>(ledger)) promised.length = 3;
  disk.writeFileSync(path!, Buffer.concat(withHash(key, [Buffer.from(JSON.stringify(ledger))])));
}

const inDoubt = 'in doubt, not independent';

for (const end of ['stop', 'powerCut'] as const) {
  test(`a member stays in doubt without its marks, at every start, after a ${end}`, async (t) => {
    const world = await refilled(t);
    const { cluster, n3 } = world;
    await n3.stop();
    markInDoubt(n3);
    assert.equal(await startDeaf(world), inDoubt);
    await n3[end]();
    remove(n3, 'marks');
    for (let start = 0; start < 2; start++) {
      assert.equal(await startDeaf(world), inDoubt);
      await n3[end]();
    }
    world.releaseChecks();
    world.deafness.undo();
    await n3.start();
    await untilHealthy(cluster, n3);
    await world.cluster.client().store('S.x');
    await cluster.sleep(60_000);
    await world.n3.stop();
    assert.equal(await startDeaf(world), 'independent');
  });
}

test('a member of the meta group stays in doubt without its marks', async (t) => {
  const { cluster, n3 } = await refilled(t);
  for (const node of cluster.nodes.toReversed()) await node.stop();
  markInDoubt(n3);
  await n3.start();
  await n3.stop();
  remove(n3, 'marks');
  await n3.start();
  assert.ok(clusterOf(n3.jetstream)!.meta.group.core.isInDoubt);
});

for (const damage of ['bit flip', 'truncated', 'emptied'] as const) {
  test(`a member is in doubt if its marks are damaged: ${damage}`, async (t) => {
    const world = await refilled(t);
    await world.n3.stop();
    for (const path of filesOfKind(world.n3, 'marks'))
      damageFile(world.n3, path, damage, new Map());
    assert.equal(await startDeaf(world), inDoubt);
  });
}

test('a replica does not become independent without its sources, and marks that were empty are not missed', async (t) => {
  const world = await refilled(t);
  await world.n3.stop();
  remove(world.n3, 'marks', 'copy sources');
  for (let start = 0; start < 2; start++) {
    assert.equal(await startDeaf(world), 'not independent');
    await world.n3.stop();
  }
});

test('neither file is missed once all replicas were equal, for example after nats-server has made the folder anew', async (t) => {
  const world = await refilled(t);
  world.releaseChecks();
  await world.client.store('S.x');
  await world.cluster.sleep(60_000);
  await world.n3.stop();
  remove(world.n3, 'marks', 'copy sources');
  assert.equal(await startDeaf(world), 'independent');
});

test('a power cut between the end of a doubt and the next write of the ledger does not bring the doubt back', async (t) => {
  const world = await refilled(t);
  const { cluster, n3 } = world;
  await n3.stop();
  markInDoubt(n3);
  await n3.start();
  const groups = () => [...clusterOf(n3.jetstream)!.groups.all.values()];
  const ledger = clusterOf(n3.jetstream)!.groups['host'].ledger;
  await cluster.until('all groups are open', () => groups().length === 3);
  await cluster.until('the doubt ends', () => groups().every(({ core }) => !core.isInDoubt));
  // The ledger stays as it was during the doubt.
  for (const { name } of groups()) ledger.require(name, 'tnatsd.idx', true);
  await cluster.sleep(2000);
  n3.powerCut();
  assert.equal(await startDeaf(world), 'not independent');
});

test('files without checksums mean what they meant, and their loss is noticed from then on', async (t) => {
  const world = await refilled(t);
  const { cluster, n1, n3 } = world;
  const { index } = streamReplicaOf(streamOn(n3))['config']!.files;
  const { self } = clusterOf(n1.jetstream)!;
  await n3.stop();
  toOlderForm(n3);
  assert.equal(await startDeaf(world), 'not independent');
  assert.ok(index > 0);
  assert.equal(streamReplicaOf(streamOn(n3))['config']!.files.index, index);
  assert.equal(clusterOf(n3.jetstream)!.remembered.get(self)?.name, 'n1');
  await n3.stop();
  remove(n3, 'copy sources');
  assert.equal(await startDeaf(world), 'not independent');
  world.deafness.undo();
  await untilHealthy(cluster, n3);
  assert.deepEqual(await quarantined(cluster, n3), []);
  assert.deepEqual(logged(n3, /damaged|has lost/), []);
  await n3.stop();
  assert.ok(n3.disk.readFileSync(filesOfKind(n3, 'stream owner')[0]!).includes('"checksum"'));
});
