/** A Raft log is not given up before the files of its stream or consumer have all of it. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { nameHash } from '../../../src/base/name-hash.ts';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { foldStore } from '../../../src/cli/fold-store.ts';
import { type AssetId, ownerFile } from '../../../src/jetstream/context/owner-file.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { TailFetch } from '../../../src/jetstream/replication/stream/tail-fetch.ts';
import { gapEndMin } from '../../../src/jetstream/stream/sequence-gap.ts';
import { silentLogger } from '../../../src/platform/logger.ts';
import { GroupFiles } from '../../../src/store/raft/group-files.ts';
import { Patches } from '../../sim/replication/patches.ts';
import type { SimJsCluster, SimJsClusterOptions } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import {
  compact,
  filesWith,
  folderOf,
  healthOf,
  metaOf,
  quarantined,
  remove,
  store,
  streamOf,
  tagged,
} from '../meta/reconcile-world.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';
import { serversOf, settled } from '../steps/peers-world.ts';
import { ackWaitMs, PromisedLoad } from '../steps/promised-load.ts';

const key = 'a key of the tests';
const groupsOf = (node: SimJsNode) => clusterOf(node.jetstream)!.groups.all;
const assetsOf = (node: SimJsNode) => [...clusterOf(node.jetstream)!.assets.all()];
const consumerConfig = { ack_wait: ackWaitMs * 1e6 };

async function leadOn(cluster: SimJsCluster, node: SimJsNode, consumer = ''): Promise<void> {
  const subject = consumer ? `CONSUMER.LEADER.STEPDOWN.S.${consumer}` : 'STREAM.LEADER.STEPDOWN.S';
  while ((await cluster.leaderOf('S', consumer)) !== node)
    await cluster.client().api(subject, { placement: { preferred: node.name } });
}

/** `node` leads S and C, and not the meta group. */
async function started(stream: object = {}, options: SimJsClusterOptions = {}) {
  const cluster = await tagged(options);
  const metaLeader = await cluster.metaLeader();
  const node = cluster.others(metaLeader)[0]!;
  const client = cluster.client(metaLeader);
  await addStream(client, 'S', stream);
  await addConsumer(client, 'S', 'C', consumerConfig);
  await leadOn(cluster, node);
  await leadOn(cluster, node, 'C');
  const load = new PromisedLoad(cluster, 'S');
  const work = async (messages = 4): Promise<void> => {
    const own = cluster.client(node);
    const before = [load.stored.size + messages, load.done.size + 2];
    for (let i = 0; i < messages; i++) await load.publish(own);
    await load.consume(own, 2);
    assert.deepEqual([load.stored.size, load.done.size], before);
  };
  await work();
  return { cluster, node, client, load, work };
}

type World = Awaited<ReturnType<typeof started>>;

/** From its report that it is the only member on, the server hears nothing, works, and loses its power. */
async function crashAsOnlyMember({ cluster, node, work }: World, kind: string): Promise<void> {
  await cluster.time.drive(
    new Promise<void>((resolve) => {
      const { system } = clusterOf(node.jetstream)!;
      const sub = system.subscribe(
        '$SYS.JSC.*.ASSIGNMENT.RECONCILE',
        (subject, _reply, _header, report) => {
          if (!subject.includes(kind) || !report.includes('"match":true')) return;
          for (const other of cluster.others(node)) cluster.block(other, node);
          system.unsubscribe(sub);
          resolve();
        },
      );
    }),
  );
  // While only the consumer is scaled down, the stream needs the others.
  await work(kind === 'STREAM' ? 4 : 0);
  node.powerCut();
  cluster.heal();
  await cluster.sleep(1000);
}

async function scaledDown(stream: object = {}, options: SimJsClusterOptions = {}): Promise<World> {
  const world = await started(stream, options);
  world.client.publish(
    '$JS.API.STREAM.UPDATE.S',
    { name: 'S', ...stream, num_replicas: 1 },
    {},
    'r',
  );
  await crashAsOnlyMember(world, 'STREAM');
  return world;
}

async function assertKept({ cluster, node, load }: World, replicas = 1): Promise<void> {
  await cluster.form();
  await settled(cluster, 'S', replicas);
  await cluster.sleep(5000);
  await load.check(cluster.client());
  assert.deepEqual(await quarantined(cluster, node), []);
  const folders = await cluster.time.drive(node.disk.readdir(`${store}/SYS/_js_`));
  assert.deepEqual(folders.sort(), [...groupsOf(node).keys()].sort());
}

test('the last member of a stream that is scaled down applies its log after a crash', async () => {
  await assertKept(await scaledDown());
});

test('it does so in an encrypted store, and when it learns of the change by a snapshot', async () => {
  const world = await scaledDown({}, { jetstream: `key: "${key}"` });
  await compact(world.cluster);
  await assertKept(world);
});

async function writeNewOwner({ cluster, node }: World): Promise<void> {
  const { disk } = node;
  const platform = { ...cluster.platform, disk };
  await cluster.time.drive(
    foldStore({
      platform,
      logger: silentLogger,
      storeDir: '/data',
      encryption: { key: '', oldKey: '', cipher: 'chacha' },
    }),
  );
  const { group } = metaOf(await cluster.metaLeader()).applied.stream('A', 'S')!;
  const path = `${store}/A/streams/S/owner.tnatsd`;
  const owner = ownerFile.decode(disk.readFileSync(path)).owner as AssetId;
  disk.writeFileSync(
    path,
    ownerFile.encode({ owner: { ...owner, group: group.name, isReplicated: false } }),
  );
}

test('it does so when the owner file names the new group already, as version 0.5.0 could leave it', async () => {
  const world = await scaledDown();
  const { cluster, node } = world;
  // It learns of the new group, but cannot apply the log of the former one.
  await node.start();
  node.disk.fail('write', 'ENOSPC', { path: '/streams/S/', times: 1e9 });
  node.disk.fail('rename', 'EIO', { path: '/_js_/S-', times: 1e9 });
  await cluster.sleep(20_000);
  node.powerCut();
  node.mendDisk();
  await writeNewOwner(world);
  await assertKept(world);
});

test('the copy of such a stream is whole if it goes to quarantine at the first start', async () => {
  const world = await scaledDown();
  const { cluster, node, load } = world;
  await writeNewOwner(world);
  await remove(cluster, node, 'SYS/_js_/_meta_');
  for (const other of cluster.others(node)) await other.wipe();
  await cluster.startAll();
  await cluster.sleep(60_000);
  await node.stop();
  const folder = folderOf(cluster, node);
  const { id } = (await cluster.time.drive(folder.list())).find(({ kind }) => kind === 'stream')!;
  await cluster.time.drive(folder.restore(id, false));
  leaveCluster(node);
  await node.start();
  const { state } = await cluster.client(node).api('STREAM.INFO.S');
  assert.equal(state.messages, load.stored.size);
  assert.ok(state.last_seq >= gapEndMin, 'it continues after a gap');
});

test('it does so when the stream was scaled up again meanwhile', async () => {
  const world = await scaledDown();
  const { meta } = clusterOf((await world.cluster.metaLeader()).jetstream)!;
  world.client.publish('$JS.API.STREAM.UPDATE.S', { name: 'S', num_replicas: 3 }, {}, 'r');
  await world.cluster.until('the update', () => meta.applied.stream('A', 'S')?.group.desired);
  await compact(world.cluster);
  await assertKept(world, 3);
});

test('it does so when it crashes again at any moment of its start', async () => {
  const world = await scaledDown({ retention: 'workqueue' });
  const { cluster, node } = world;
  const servesAlone = () => assetsOf(node).filter((one) => one.leads && !one.replica).length === 2;
  for (let isDone = false, ms = 0; !isDone; ms += sampleCount(3, 1)) {
    await node.start();
    await cluster.until(
      'the new assignment',
      () =>
        metaOf(node).applied.stream('A', 'S')?.group.desired === undefined &&
        metaOf(node).state !== 'replaying',
      60_000,
      1,
    );
    await cluster.sleep(ms);
    isDone = servesAlone();
    node.powerCut();
  }
  await assertKept(world);
});

test('the log is kept while the account of its stream has no JetStream', async () => {
  const world = await scaledDown();
  const { cluster, node } = world;
  const { config } = node;
  node.config = config.replace('A { jetstream: enabled,', 'A {');
  await node.start();
  await cluster.sleep(20_000);
  await node.stop();
  node.config = config;
  await assertKept(world);
});

test('a stream whose log cannot be applied is offline, says why, and goes on when it can', async () => {
  const world = await scaledDown();
  const { cluster, node, client } = world;
  await node.start();
  node.disk.fail('write', 'ENOSPC', { path: '/streams/S/', times: 1e9 });
  node.disk.fail('rename', 'EIO', { path: '/_js_/S-', times: 1e9 });
  await cluster.sleep(20_000);
  assert.equal(await client.ask('S', 'too early'), undefined);
  assert.match(await healthOf(cluster, node), /'A > S'.*(ENOSPC|EIO)/);
  node.mendDisk();
  await cluster.until('the stream', () => streamOf(node, 'S')?.leads);
  await assertKept(world);
});

test('the last member of a consumer that is scaled down applies its log after a crash', async () => {
  const world = await started();
  const config = { durable_name: 'C', ack_policy: 'explicit', ...consumerConfig, num_replicas: 1 };
  world.client.publish('$JS.API.CONSUMER.CREATE.S.C', { stream_name: 'S', config }, {}, 'r');
  await crashAsOnlyMember(world, 'CONSUMER');
  await assertKept(world, 3);
});

function patchesOf(t: TestContext): Patches {
  const patches = new Patches();
  t.after(() => patches.undo());
  return patches;
}

test('a consumer that has gone on alone is not taken back by a log that a crash has left', async (t) => {
  const { cluster, node, client, load, work } = await started();
  const patches = patchesOf(t);
  patches.around(GroupFiles, 'destroy', (files, destroy) =>
    files['parts'].name.startsWith('C-') &&
    assetsOf(node).some(
      (one) => one.consumer?.isLeader && one.consumer.host.disk === files['parts'].disk,
    )
      ? new Promise(() => {})
      : destroy(),
  );
  await addConsumer(client, 'S', 'C', { ...consumerConfig, num_replicas: 1 });
  await cluster.until('it is alone', () =>
    assetsOf(node).some((one) => one.consumer && !one.replica),
  );
  await work();
  node.powerCut();
  patches.undo();
  await cluster.form();
  await settled(cluster, 'S.C', 1);
  await cluster.leaderOf('S');
  await load.check(client);
});

for (const storage of ['file', 'memory']) {
  test(`a follower that an older meta leader leaves a ${storage} stream to applies what it did not know to be committed`, async () => {
    const { cluster, node, load } = await started({ storage });
    const metaLeader = await cluster.metaLeader();
    const { meta, self } = clusterOf(metaLeader.jetstream)!;
    const { core } = assetsOf(metaLeader)[0]!.replica!.group;
    const own = cluster.client(node);
    const { lastIndex } = core;
    const publishing = load.publish(own);
    await cluster.until('the entry', () => core.lastIndex > lastIndex, 1000, 0.05);
    cluster.block(node, metaLeader);
    await publishing;
    assert.ok(load.stored.size === 5 && core.commitIndex < core.lastIndex);
    for (const one of [...meta.applied.all()]) {
      const group = { ...one.group, peers: [self] };
      const config = one.kind === 'stream' ? { ...one.config, num_replicas: 1 } : one.config;
      meta.propose({ op: 'assign', assignment: { ...one, group, config } as typeof one });
    }
    await cluster.sleep(1000);
    cluster.heal();
    await settled(cluster, 'S', [metaLeader.name]);
    await load.check(cluster.client(metaLeader));
  });
}

/** As nats-server before 2.15 does it: all peers at once, and the one that has the data as the preferred one. */
async function growAtOnce(cluster: SimJsCluster, source: string): Promise<void> {
  const { meta } = clusterOf((await cluster.metaLeader()).jetstream)!;
  await cluster.until('one replica', () =>
    [...meta.applied.all()].every(({ group }) => !group.desired),
  );
  const { peers } = meta.group.core.members;
  for (const one of [...meta.applied.all()]) {
    const group = {
      ...one.group,
      name: `${one.kind}-R3`,
      peers,
      preferred: source,
      scale_up: true,
    };
    const config = one.kind === 'stream' ? { ...one.config, num_replicas: 3 } : one.config;
    meta.propose({ op: 'assign', assignment: { ...one, group, config } as typeof one });
  }
}

/** The others have everything without another message. */
async function assertSpread({ cluster, node, load }: World): Promise<void> {
  await cluster.form();
  await settled(cluster, 'S', 3);
  await settled(cluster, 'S.C', 3);
  await cluster.sleep(1000);
  await node.wipe();
  await cluster.leaderOf('S');
  await cluster.leaderOf('S', 'C');
  await load.check(cluster.client());
}

test('a single replica that an older meta leader gives peers at once sends them what it has', async () => {
  const world = await started();
  const { cluster, node, client, work } = world;
  await client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 1 });
  await settled(cluster, 'S', [node.name]);
  await cluster.sleep(100);
  await work();
  await growAtOnce(cluster, clusterOf(node.jetstream)!.self);
  await assertSpread(world);
});

test('if it is down then, they wait for it, and it applies its former log first', async () => {
  const world = await scaledDown();
  const { cluster, node, client } = world;
  await growAtOnce(cluster, nameHash(node.name));
  await cluster.sleep(30_000);
  assert.equal(await client.ask('S', 'too early'), undefined);
  await assertSpread(world);
});

test('a peer that is removed from a group without a majority keeps its copy in quarantine', async () => {
  const cluster = await tagged({ servers: 5 });
  const metaLeader = await cluster.metaLeader();
  const client = cluster.client(metaLeader);
  const names = serversOf(await addStream(client, 'S'));
  const holders = names.map((name) => cluster.node(name));
  const behind = holders.find((one) => one === metaLeader) ?? holders[0]!;
  const [first, second] = holders.filter((one) => one !== behind) as [SimJsNode, SimJsNode];
  await leadOn(cluster, first);
  cluster.block(first, behind);
  await cluster.client(first).store('S', 'only two have it');
  await cluster.sleep(500);
  for (const node of [first, second]) node.powerCut();
  cluster.cut(behind, [first]);
  cluster.heal();
  await cluster.sleep(5000);
  for (const { name } of [first, second]) await client.api('STREAM.PEER.REMOVE.S', { peer: name });
  assert.equal((await settled(cluster, 'S', 3)).state.messages, 0);
  await cluster.form();
  await cluster.sleep(10_000);
  assert.deepEqual(await quarantined(cluster, first), []);
  assert.deepEqual(await quarantined(cluster, second), ['raft', 'stream S']);
  const kept = await filesWith(cluster, second, 'only two have it');
  assert.ok(kept.some((path) => path.includes('/streams/S/msgs/')));
});

// ---- copies that leave their cluster ----

function leaveCluster(node: SimJsNode): void {
  node.config = node.config.replace(/^cluster \{[^}]*\}/m, '');
}

/** As the log of a member that runs alone advises it. */
async function detach({ cluster, node }: World): Promise<void> {
  leaveCluster(node);
  await node.start();
  await node.stop();
  await cluster.time.drive(folderOf(cluster, node).detach('A', 'S'));
  await node.start();
}

async function checkAlone({ cluster, node, load }: World): Promise<void> {
  leaveCluster(node);
  for (let start = 0; start < 2; start++) {
    await node.start();
    await load.check(cluster.client(node));
    await node.stop();
  }
}

for (const retention of ['limits', 'interest', 'workqueue']) {
  test(`a replica (${retention}) that is detached after a crash has what only its logs had`, async () => {
    const world = await started({ retention }, { jetstream: `key: "${key}"` });
    const { cluster, node } = world;
    for (const one of cluster.nodes) one.powerCut();
    const folded = foldStore({
      platform: { ...cluster.platform, disk: node.disk },
      logger: silentLogger,
      storeDir: '/data',
      encryption: { key, oldKey: '', cipher: 'chacha' },
    });
    await cluster.time.drive(folded);
    await cluster.time.drive(folderOf(cluster, node).detach('A', 'S'));
    await checkAlone(world);
  });
}

test('a detached replica follows the limits, purges, expiries and message ids in its log', async () => {
  const config = {
    subjects: ['S', 'brief'],
    max_msgs: 4,
    allow_msg_ttl: true,
    subject_delete_marker_ttl: 60e9,
    allow_rollup_hdrs: true,
  };
  const world = await started(config);
  const { cluster, node } = world;
  const client = cluster.client(node);
  // The disk takes the log, and the store holds back all that follows.
  Object.assign(streamOf(node, 'S')!.committer, { timer: { clear() {} }, flush() {} });
  await client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 3, ...config, max_msgs: 100 });
  await client.api('STREAM.PURGE.S', { keep: 3 });
  await client.store('brief', '', { headers: { 'Nats-TTL': '60s' } });
  await cluster.sleep(62_000);
  for (const id of ['a', 'b']) await client.store('S', id, { headers: { 'Nats-Msg-Id': id } });
  const before = await client.api('STREAM.INFO.S');
  for (const one of cluster.nodes) one.powerCut();
  await detach(world);
  const alone = cluster.client(node);
  const { config: now, state } = await alone.api('STREAM.INFO.S');
  assert.deepEqual([now.max_msgs, state.messages, state], [100, 6, before.state]);
  assert.equal((await alone.ask('S', 'a', { headers: { 'Nats-Msg-Id': 'a' } })).duplicate, true);
});

test('a detached replica that was still fetching says what it lacks, and gives no sequence twice', async (t) => {
  const world = await started();
  const { cluster, node, client } = world;
  await node.stop();
  const leader = await cluster.leaderOf('S');
  for (let i = 0; i < 3; i++) await client.store('S', 'missed');
  await cluster.time.drive(assetsOf(leader)[0]!.replica!.group.snapshots.take());
  patchesOf(t).around(TailFetch, 'take', () => false);
  await node.start();
  await cluster.until('the fetch', () => streamOf(node, 'S')?.replica?.lag);
  await cluster.sleep(3000);
  assert.equal(await client.store('S', 'in its log'), 8);
  await cluster.sleep(100);
  for (const one of cluster.nodes) one.powerCut();
  await detach(world);
  const alone = cluster.client(node);
  assert.ok(node.log.some((line) => /'A > S' is missing sequences 5 to 7/.test(line)));
  assert.equal(atob((await alone.api('STREAM.MSG.GET.S', { seq: 8 })).message.data), 'in its log');
  assert.equal(await alone.store('S'), 9);
});

test('a log does not take back a consumer that a server without owner files has served since', async () => {
  const world = await started();
  const { cluster, node, load } = world;
  await node.stop();
  const owners = ['', '/obs/C'].map((path) => `${store}/A/streams/S${path}/owner.tnatsd`);
  await cluster.time.drive(folderOf(cluster, node).detach('A', 'S'));
  const before = owners.map((path) => node.disk.readFileSync(path));
  leaveCluster(node);
  await node.start();
  await load.check(cluster.client(node));
  await node.stop();
  for (const [i, path] of owners.entries()) node.disk.writeFileSync(path, before[i]!);
  await checkAlone(world);
});

test('replicas that were detached and have run alone can be adopted by a new cluster', async () => {
  const world = await started();
  const { cluster, node, load } = world;
  const { config } = node;
  const adopt = () => cluster.time.drive(folderOf(cluster, node).adopt(true));
  await node.stop();
  for (const other of cluster.others(node)) await other.wipe();
  await assert.rejects(adopt(), /may be missing messages/);
  await cluster.time.drive(folderOf(cluster, node).detach('A', 'S'));
  await assert.rejects(adopt(), /may be missing messages/);
  await checkAlone(world);
  assert.deepEqual(await adopt(), ['A > S']);
  node.config = config;
  await cluster.form();
  await cluster.leaderOf('S', 'C');
  await load.check(cluster.client(node));
});

for (const wasRunning of [false, true]) {
  test(`a replica that goes to quarantine after a crash has what only its logs had${wasRunning ? ', also if it has run' : ''}`, async () => {
    const world = await started({}, { jetstream: `key: "${key}"` });
    const { cluster, node } = world;
    for (const one of cluster.nodes) one.powerCut();
    if (wasRunning) {
      await node.start();
      await cluster.until('the stream', () => groupsOf(node).size === 3);
      // As if a meta leader had sent a snapshot without it.
      const meta = metaOf(node);
      meta['recovery'] = 'confirmed';
      void meta.restoreSnapshot(Buffer.alloc(0), meta.group.applied);
    } else {
      // The journal is replayed, or it would bring the meta group back.
      await node.start();
      await node.stop();
      await remove(cluster, node, 'SYS/_js_/_meta_');
      for (const other of cluster.others(node)) await other.wipe();
    }
    if (!wasRunning) await cluster.startAll();
    await cluster.until(
      'the quarantine',
      async () => (await quarantined(cluster, node)).length === 3,
    );
    await node.stop();
    const folder = folderOf(cluster, node);
    const { id } = (await cluster.time.drive(folder.list())).find(({ kind }) => kind === 'stream')!;
    await cluster.time.drive(folder.restore(id, false));
    await checkAlone(world);
  });
}
