/** Streams that go on although they may have lost data: the finding `possible_loss`, and stores that are older copies. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { lossLimits } from '../../../src/jetstream/meta/loss/possible-losses.ts';
import { StoreProgress } from '../../../src/jetstream/meta/loss/store-progress.ts';
import { StreamSteps } from '../../../src/jetstream/meta/reconcile/stream-steps.ts';
import { dismissLossesSubject } from '../../../src/jetstream/recovery/recovery-protocol.ts';
import { imageOf } from '../../offload/disk-image.ts';
import { copyStore, damageFile, filesOfKind } from '../../sim/replication/damage.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { type SimJsNode, simStoreDir } from '../harness/sim-js-node.ts';
import { messagesOf } from '../meta/reconcile-world.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';
import { logged, patchesOf, untilHealthy, withStream } from './healing-steps.ts';
import { lossesOf, lossFindings, removeFolder, repair } from './loss-steps.ts';

const dismissAll = (cluster: SimJsCluster) =>
  cluster.client(undefined, 'SYS').requestMany(dismissLossesSubject, '', (_, count) => count === 3);

/** n1 and n2 lose their disks, and n3 has missed nine of ten messages. */
async function withMajorityLost(others: readonly string[] = []) {
  const world = await withStream();
  const { cluster, n1, n2, n3, client } = world;
  for (const name of others) await addStream(client, name);
  await client.store('S.x');
  await cluster.sleep(1000);
  await n3.stop();
  for (let i = 0; i < 9; i++) await client.store('S.x');
  for (const node of [n1, n2]) await node.wipe();
  await cluster.startAll();
  for (const name of ['S', ...others]) await cluster.leaderOf(name);
  return world;
}

test('an election by a majority in doubt is a critical finding across restarts, until it is dismissed', async () => {
  const { cluster, n3 } = await withMajorityLost();
  assert.equal(messagesOf(n3, 'S'), 1);
  const found = await lossFindings(cluster);
  const ofStream = found.find(({ stream }) => stream === 'S')!;
  assert.equal(ofStream.severity, 'critical');
  assert.match(
    ofStream.cause,
    /^The stream A > S may have lost acknowledged data before 2\d{3}-.*Z: a majority/,
  );
  for (const end of ['kill', 'stop'] as const) {
    await n3[end]();
    await n3.start();
    await cluster.sleep(15_000);
    assert.deepEqual(
      (await lossFindings(cluster)).map(({ cause }) => cause),
      found.map(({ cause }) => cause),
    );
  }
  assert.deepEqual(await lossesOf(cluster), ['possible_loss ', 'possible_loss S']);
  assert.equal((await repair(cluster, n3, 'S', 'replica')).replica.state, 'lost');
  await repair(cluster, n3, 'S', 'accept');
  assert.deepEqual(await lossesOf(cluster), ['possible_loss ']);
  assert.equal((await dismissAll(cluster)).length, 3);
  await n3.kill();
  await n3.start();
  await cluster.sleep(15_000);
  assert.deepEqual(await lossesOf(cluster), []);
});

test('the list of streams has a bound, and neither that nor damage hides the loss', async (t) => {
  patchesOf(t).assign(lossLimits, { notesMax: 2 });
  const { cluster, n3 } = await withMajorityLost(['T', 'U', 'V']);
  const unlisted = async () =>
    (await lossFindings(cluster)).filter(({ cause }) => cause.includes('only the log'));
  assert.equal((await lossesOf(cluster)).length, 3);
  assert.equal((await unlisted()).length, 1);
  await n3.stop();
  damageFile(n3, filesOfKind(n3, 'possible losses')[0]!, 'truncated', copyStore(n3));
  await n3.start();
  await cluster.sleep(15_000);
  assert.deepEqual(await lossesOf(cluster), ['possible_loss ']);
});

test('a stream that has lost all its replicas is a finding until it is deleted', async () => {
  const { cluster, n1, client } = await withStream();
  await client.store('S.x');
  const group = clusterOf(n1.jetstream)!.meta.applied.stream('A', 'S')!.group.name;
  for (const node of cluster.nodes) {
    await node.stop();
    for (const path of ['A/streams/S', `SYS/_js_/${group}`])
      await removeFolder(cluster, node, path);
  }
  await cluster.startAll();
  await cluster.leaderOf('S');
  assert.deepEqual(await lossesOf(cluster), ['possible_loss S']);
  await cluster.client().api('STREAM.DELETE.S');
  await addStream(cluster.client(), 'S');
  assert.deepEqual(await lossesOf(cluster), []);
});

test('a durable consumer that has lost its only replica is a finding, and one lost replica of a stream is none', async () => {
  const { cluster, client } = await withStream();
  await addConsumer(client, 'S', 'shared');
  await addConsumer(client, 'S', 'single', { num_replicas: 1 });
  const owner = await cluster.leaderOf('S', 'single');
  for (const node of [cluster.others(owner)[0]!, owner]) {
    assert.deepEqual(await lossesOf(cluster), []);
    await node.wipe();
    await node.start();
    await cluster.sleep(15_000);
  }
  assert.match(
    (await lossFindings(cluster)).map(({ cause }) => cause).join('\n'),
    /^The stream A > S .* a consumer with one replica has lost its files[^\n]*$/,
  );
});

for (const num_replicas of [1, 3]) {
  test(`so is one whose folder alone is gone, in a stream with ${num_replicas} replicas`, async () => {
    const cluster = await SimJsCluster.start();
    await addStream(cluster.client(), 'S', { num_replicas });
    await addConsumer(cluster.client(), 'S', 'single', { num_replicas: 1 });
    const owner = await cluster.leaderOf('S', 'single');
    await cluster.sleep(3000);
    // The owner stops last, so that it cannot move the consumer away.
    for (const node of [...cluster.others(owner), owner]) await node.stop();
    await removeFolder(cluster, owner, 'A/streams/S/obs/single');
    await cluster.startAll();
    await cluster.sleep(15_000);
    assert.equal(await cluster.leaderOf('S', 'single'), owner);
    assert.deepEqual(await lossesOf(cluster), ['possible_loss S']);
  });
}

test('a consumer that was assigned to a server that was down, or deleted just before a crash, is none', async () => {
  const cluster = await SimJsCluster.start();
  await addStream(cluster.client(), 'S', { num_replicas: 1 });
  for (const name of ['kept', 'deleted']) await addConsumer(cluster.client(), 'S', name);
  const owner = await cluster.leaderOf('S');
  const client = cluster.client(cluster.others(owner)[0]);
  if ((await cluster.metaLeader()) === owner)
    await cluster.client(undefined, 'SYS').api('META.LEADER.STEPDOWN');
  await cluster.sleep(3000);
  await client.api('CONSUMER.DELETE.S.deleted');
  owner.powerCut();
  const config = { durable_name: 'late', ack_policy: 'explicit' };
  await client.tryApi('CONSUMER.CREATE.S.late', { stream_name: 'S', config });
  await owner.start();
  assert.equal(await cluster.leaderOf('S', 'late'), owner);
  assert.deepEqual(await lossesOf(cluster), []);
});

test('new groups whose first election a crash of all servers has interrupted raise nothing, nor do streams in memory', async (t) => {
  const cluster = await SimJsCluster.start();
  await addStream(cluster.client(), 'M', { storage: 'memory' });
  await cluster.client().store('M');
  const patches = patchesOf(t);
  patches.around(StreamSteps, 'run', () => new Promise<void>(() => {}));
  await cluster.client().tryApi('STREAM.CREATE.S', { name: 'S', num_replicas: 3 });
  for (const node of cluster.nodes) node.powerCut();
  patches.undo();
  await cluster.startAll();
  for (const name of ['S', 'M']) await cluster.leaderOf(name);
  assert.deepEqual(await lossesOf(cluster), []);
});

// ---- servers that an operator gives up ----

test('a rescue and the removal of a majority are findings, until they are dismissed', async () => {
  const { cluster, n1, n2, n3, client } = await withStream();
  await addStream(client, 'PAIR', { num_replicas: 2 });
  await addStream(client, 'MEMORY', { storage: 'memory' });
  await n1.stop();
  await cluster.leaderOf('S');
  await cluster.client().store('S.x');
  for (const node of [n2, n3]) await node.wipe();
  await n1.start();
  await cluster.sleep(35_000);
  const system = cluster.client(n1, 'SYS');
  await system.api('META.RESCUE', { quorum_needed: 1 });
  await cluster.sleep(2000);
  assert.match((await lossFindings(cluster))[0]!.cause, /^JetStream may have lost .* a rescue/);
  for (const peer of ['n2', 'n3']) {
    await system.api('SERVER.REMOVE', { peer });
    await cluster.sleep(5000);
  }
  await cluster.leaderOf('S');
  assert.equal(messagesOf(n1, 'S'), 0);
  assert.deepEqual(await lossesOf(cluster), ['possible_loss ', 'possible_loss S']);
  await repair(cluster, n1, 'S', 'accept');
  assert.deepEqual(await lossesOf(cluster), ['possible_loss ']);
});

test('peer-remove is a finding only when it takes a majority of a stream', async () => {
  const cluster = await SimJsCluster.start({ servers: 5 });
  for (const name of ['S', 'T']) await addStream(cluster.client(), name);
  const survivor = await cluster.leaderOf('S');
  const client = cluster.client(survivor);
  const removeReplicas = async (stream: string, count: number): Promise<void> => {
    const { leader, replicas } = (await client.api(`STREAM.INFO.${stream}`)).cluster;
    const names: string[] = [leader, ...replicas.map(({ name }: { name: string }) => name)];
    const lost = names.filter((name) => name !== survivor.name).slice(0, count);
    for (const name of lost) await cluster.node(name).kill();
    await cluster.sleep(60_000);
    for (const peer of lost) await client.api(`STREAM.PEER.REMOVE.${stream}`, { peer });
    await cluster.sleep(15_000);
    await cluster.startAll();
    await cluster.sleep(15_000);
  };
  await removeReplicas('T', 1);
  assert.deepEqual(await lossesOf(cluster), []);
  await removeReplicas('S', 2);
  assert.deepEqual(await lossesOf(cluster), ['possible_loss S']);
});

test('a durable consumer whose only server is removed is a finding', async () => {
  const { cluster, client } = await withStream();
  await addConsumer(client, 'S', 'single', { num_replicas: 1 });
  const owner = await cluster.leaderOf('S', 'single');
  await owner.kill();
  await cluster.sleep(60_000);
  await cluster.client(undefined, 'SYS').api('SERVER.REMOVE', { peer: owner.name });
  await cluster.leaderOf('S', 'single');
  assert.match(
    (await lossFindings(cluster)).map(({ cause }) => cause).join('\n'),
    /^The stream A > S .* of a consumer were on servers that were removed[^\n]*$/,
  );
});

// ---- a store that is an older copy ----

async function putBack(
  cluster: SimJsCluster,
  node: SimJsNode,
  copy: ReturnType<typeof imageOf>,
): Promise<void> {
  await node.wipe();
  await cluster.time.drive(copy(node.disk));
}

/** Only n1 and n2 have the second message. Then n2 is down, and n1 returns to a snapshot of its running machine. */
async function withOlderCopy() {
  const world = await withStream();
  const { cluster, n1, n2, n3, client } = world;
  await cluster.sleep(3000);
  const copy = imageOf(n1.disk, simStoreDir);
  await client.store('S.x');
  await cluster.sleep(3000);
  await n3.stop();
  await client.store('S.x');
  await n2.kill();
  await putBack(cluster, n1, copy);
  for (const node of [n1, n3]) await node.start();
  await cluster.sleep(40_000);
  return world;
}

test('a server with an older copy of its store does not elect a leader that lacks messages', async () => {
  const { cluster, n1, n2 } = await withOlderCopy();
  assert.equal(await cluster.client().ask('S.x'), undefined);
  assert.equal(logged(n1, /an older copy of the store that n3 remembers/).length, 1);
  await n1.kill();
  await n1.start();
  await cluster.sleep(40_000);
  assert.equal(await cluster.client().ask('S.x'), undefined);
  await n2.start();
  await cluster.leaderOf('S');
  assert.equal(await cluster.client().store('S.x'), 3);
  await untilHealthy(cluster, n1);
  assert.deepEqual(await lossesOf(cluster), []);
});

test('sabotage: if nobody remembers its progress, a sequence is used twice', async (t) => {
  patchesOf(t).around(StoreProgress, 'start', () => {});
  patchesOf(t).around(StoreProgress, 'awaits', () => false);
  const { cluster } = await withOlderCopy();
  assert.equal(await cluster.client().store('S.x'), 2);
});

test('a stream with one replica in an older copy is a finding, which stays dismissed', async () => {
  const cluster = await SimJsCluster.start();
  await addStream(cluster.client(), 'S', { num_replicas: 1 });
  const owner = await cluster.leaderOf('S');
  await cluster.sleep(3000);
  const copy = imageOf(owner.disk, simStoreDir);
  await cluster.client().store('S');
  await cluster.sleep(3000);
  const [late] = cluster.others(owner);
  await late!.stop();
  await putBack(cluster, owner, copy);
  await owner.start();
  await cluster.sleep(5000);
  await late!.start();
  await cluster.sleep(20_000);
  assert.deepEqual(await lossesOf(cluster), ['possible_loss S']);
  await repair(cluster, owner, 'S', 'accept');
  await owner.stop();
  await owner.start();
  await cluster.sleep(20_000);
  assert.deepEqual(await lossesOf(cluster), []);
});

test('crashes and power failures do not look like an older copy, and an idle server records nothing', async () => {
  const { cluster, n1 } = await withStream();
  for (let round = 0; round < 6; round++) {
    const client = cluster.client(await cluster.leaderOf('S'));
    await client.store('S.x');
    await cluster.sleep(round * 333);
    for (const node of cluster.nodes) node.powerCut();
    await cluster.startAll();
  }
  await cluster.leaderOf('S');
  for (const node of cluster.nodes) assert.deepEqual(logged(node, /remembers/), []);
  await cluster.sleep(120_000);
  const position = () => clusterOf(n1.jetstream)!.progress['durable'];
  const before = position();
  await cluster.sleep(60_000);
  assert.deepEqual(position(), before);
});
