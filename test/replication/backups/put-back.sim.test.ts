/** An operator puts a copy of a store back after a wrong delete. The stream goes to quarantine, and can be restored. */
import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { deletedCheckMs, deletedKeptMs } from '../../../src/jetstream/recovery/deleted-streams.ts';
import { copyTree, moveTree } from '../../../src/jetstream/replication/move-tree.ts';
import { gapEndMin } from '../../../src/jetstream/stream/sequence-gap.ts';
import { removeTree } from '../../../src/platform/files/read-if-there.ts';
import { makeDirectory } from '../../../src/platform/files/replace-file.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import {
  compact,
  filesWith,
  fill,
  folderOf,
  healthOf,
  messagesOf,
  metaOf,
  onlyOn,
  quarantined,
  store,
  tagged,
} from '../meta/reconcile-world.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';

const streamFolder = `${store}/A/streams/S`;

/** Copies a folder of a server that is down. The result puts the copy in the place of what is there by then. */
async function copyOf(cluster: SimJsCluster, { disk }: SimJsNode, folder: string) {
  const copy = `/backup/${basename(folder)}`;
  await cluster.time.drive(copyTree(disk, folder, copy));
  return async (): Promise<void> => {
    if (disk.existsSync(folder)) await cluster.time.drive(removeTree(disk, folder));
    await cluster.time.drive(moveTree(disk, copy, folder));
  };
}

/** Stream S has three messages, and its consumer C has acknowledged the first. */
async function started(replicas = 3) {
  const cluster = await tagged();
  const leader = await cluster.metaLeader();
  const client = cluster.client(leader);
  const node = cluster.others(leader)[0]!;
  await fill(client, 'S', replicas === 1 ? onlyOn(node) : {});
  for (const text of ['old-2', 'old-3']) await client.store('S', text);
  await client.ack((await client.fetch('S', 'C'))[0]!);
  await cluster.sleep(100);
  return { cluster, leader, client, node };
}

async function deleteEverywhere(cluster: SimJsCluster): Promise<void> {
  await cluster.ready();
  await cluster.leaderOf('S');
  await cluster.sleep(1000);
  await cluster.client().api('STREAM.DELETE.S');
  await cluster.sleep(500);
  for (const node of cluster.nodes) {
    assert.deepEqual(await filesWith(cluster, node, 'old-'), [], 'the disk is freed at once');
    assert.deepEqual(await quarantined(cluster, node), []);
  }
}

const restoreCommand =
  /kept in \S+\/(strays\/deleted-\S+)\. To get it back, run: tnatsd restore \w$/;

function loggedEntry(cluster: SimJsCluster, node: SimJsNode): Promise<string> {
  const find = () => node.log.map((line) => restoreCommand.exec(line)?.[1]).find(Boolean);
  return cluster.until('the restore command in the log', find);
}

/** Restores the logged entry with `tnatsd store`, and checks that the messages and the state of the consumer are back. */
async function restoreAsLogged(cluster: SimJsCluster, node: SimJsNode): Promise<void> {
  const entry = await loggedEntry(cluster, node);
  await cluster.ready();
  await cluster.sleep(4000);
  assert.deepEqual(await quarantined(cluster, node), ['stream S']);
  assert.equal(await healthOf(cluster, node), 'ok');
  await addStream(cluster.client(), 'S', onlyOn(node));
  await addConsumer(cluster.client(), 'S', 'C');
  await node.stop();
  await cluster.time.drive(folderOf(cluster, node).restore(entry, true));
  await node.start();
  await cluster.leaderOf('S', 'C');
  const client = cluster.client(node);
  const rest = await client.fetch('S', 'C', 3);
  assert.deepEqual(
    rest.map(({ payload }) => payload.toString()),
    ['old-2', 'old-3'],
  );
  const { state } = await client.api('STREAM.INFO.S');
  assert.ok(state.last_seq >= gapEndMin, 'it continues after a gap');
  await client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 3 });
  await cluster.until('three copies', () =>
    cluster.nodes.every((one) => messagesOf(one, 'S') === 3),
  );
}

for (const replicas of [1, 3]) {
  for (const source of ['a catch-up', 'a snapshot']) {
    for (const copied of ['stop', 'kill'] as const) {
      test(`R${replicas}: a store_dir copied after a ${copied} is put back, learns of the delete from ${source}, and is restored`, async () => {
        const { cluster, node } = await started(replicas);
        await node[copied]();
        const putBack = await copyOf(cluster, node, '/data');
        await node.start();
        await deleteEverywhere(cluster);
        await node.stop();
        if (source === 'a snapshot') await compact(cluster);
        await putBack();
        await node.start();
        await restoreAsLogged(cluster, node);
      });
    }
  }

  for (const [ended, source] of [
    ['stop', 'a tombstone'],
    ['kill', 'its own log'],
  ] as const) {
    test(`R${replicas}: the folder of a stream is put back, the server knows the delete from ${source}, and it is restored`, async () => {
      const { cluster, node } = await started(replicas);
      await node.stop();
      const putBack = await copyOf(cluster, node, streamFolder);
      await node.start();
      await deleteEverywhere(cluster);
      await node[ended]();
      await putBack();
      await node.start();
      await restoreAsLogged(cluster, node);
    });
  }
}

test('the folder of a stream is put back on all three servers, and each keeps its copy', async () => {
  const { cluster, node } = await started();
  for (const one of cluster.nodes) await one.stop();
  const copies: (() => Promise<void>)[] = [];
  for (const one of cluster.nodes) copies.push(await copyOf(cluster, one, streamFolder));
  await cluster.startAll();
  await deleteEverywhere(cluster);
  for (const one of cluster.nodes) await one.stop();
  for (const putBack of copies) await putBack();
  await cluster.startAll();
  await restoreAsLogged(cluster, node);
  for (const one of cluster.others(node))
    assert.deepEqual(await quarantined(cluster, one), ['stream S']);
});

test('a stream that was moved away and then deleted is kept', async () => {
  const { cluster, leader, client, node } = await started(1);
  await node.stop();
  const putBack = await copyOf(cluster, node, '/data');
  await node.start();
  await cluster.leaderOf('S');
  // The server answers for its stream before the meta leader has heard that it is back.
  const { self } = clusterOf(node.jetstream)!;
  await cluster.until('its report', () => clusterOf(leader.jetstream)!.peers.table.isOnline(self));
  await client.api('STREAM.UPDATE.S', { name: 'S', ...onlyOn(leader) });
  await cluster.until('the move', () => !metaOf(leader).applied.stream('A', 'S')?.group.desired);
  await deleteEverywhere(cluster);
  await node.stop();
  await putBack();
  await node.start();
  await restoreAsLogged(cluster, node);
});

/** The server is down, and has missed the delete of S. */
async function missedDelete() {
  const world = await started();
  await world.node.stop();
  await world.cluster.leaderOf('S');
  await world.client.api('STREAM.DELETE.S');
  return world;
}

test('a running server removes a deleted stream after 24 hours, and nothing else', async () => {
  const { cluster, node } = await missedDelete();
  const others = ['2001-01-01T000000Z/A/streams/ORPHAN', 'deleted-by-hand/A/streams/OTHER'];
  for (const folder of others.map((path) => `${store}.quarantine/strays/${path}`)) {
    await cluster.time.drive(makeDirectory(node.disk, folder, 0o700));
    node.disk.writeFileSync(`${folder}/meta.inf`, '{}');
  }
  await node.start();
  await loggedEntry(cluster, node);
  for (const one of cluster.nodes) one.clockOffsetMs = deletedKeptMs - 1.5 * deletedCheckMs;
  await cluster.sleep(deletedCheckMs + 1000);
  assert.deepEqual(await quarantined(cluster, node), ['stream ORPHAN', 'stream OTHER', 'stream S']);
  await cluster.sleep(deletedCheckMs);
  assert.deepEqual(await quarantined(cluster, node), ['stream ORPHAN', 'stream OTHER']);
  assert.deepEqual(await filesWith(cluster, node, 'old-'), []);
});

test('a clock that is a day ahead of the other servers does not remove a deleted stream', async () => {
  const { cluster, node } = await missedDelete();
  await node.start();
  await loggedEntry(cluster, node);
  await node.stop();
  node.clockOffsetMs = 2 * deletedKeptMs;
  await node.start();
  await cluster.sleep(deletedCheckMs + 5000);
  assert.deepEqual(await quarantined(cluster, node), ['stream S']);
});

test('the stream is deleted with a warning when the disk has no room for the move', async () => {
  const { cluster, node } = await missedDelete();
  node.disk.fail('mkdir', 'ENOSPC', { path: 'quarantine', times: Number.POSITIVE_INFINITY });
  await node.start();
  await cluster.until('the warning', () =>
    node.log.some((line) => /WRN.*too little free space to keep/.test(line)),
  );
  await cluster.sleep(4000);
  assert.deepEqual(await filesWith(cluster, node, 'old-'), []);
  assert.equal(await healthOf(cluster, node), 'ok');
});

test('a power cut on the way into quarantine loses nothing, and gives nothing to a new stream of the name', async () => {
  for (let afterMs = 0, isOver = false; !isOver; afterMs += sampleCount(36, 12)) {
    const { cluster, client, node } = await started();
    await node.kill();
    await cluster.leaderOf('S');
    await client.api('STREAM.DELETE.S');
    await node.start();
    const hasLearned = (): boolean =>
      metaOf(node).state !== 'replaying' && metaOf(node).applied.stream('A', 'S') === undefined;
    while (!hasLearned()) await cluster.sleep(1);
    void client.tryApi('STREAM.CREATE.S', { name: 'S', ...onlyOn(node) }).catch(() => {});
    await cluster.sleep(afterMs);
    isOver = node.log.some((line) => restoreCommand.test(line));
    node.powerCut();
    await node.start();
    await cluster.sleep(6000);
    assert.equal(messagesOf(node, 'S') ?? 0, 0, `after ${afterMs} ms`);
    assert.match(
      (await filesWith(cluster, node, 'old-3')).join(),
      /^[^,]*quarantine\/strays\/deleted-[^,]*\.blk$/,
      `after ${afterMs} ms`,
    );
  }
});

test('a mirror that goes to quarantine deletes the consumer with which it read a work queue', async () => {
  const { cluster, leader, client, node } = await started();
  await addStream(client, 'JOBS', { ...onlyOn(leader), retention: 'workqueue' });
  await client.api('STREAM.CREATE.M', { name: 'M', mirror: { name: 'JOBS' }, ...onlyOn(node) });
  const consumers = (): number => metaOf(leader).applied.consumerCount('A', 'JOBS');
  await cluster.until('the consumer of the mirror', () => consumers() === 1);
  await node.stop();
  await client.tryApi('STREAM.DELETE.M', '', { timeoutMs: 500 });
  assert.equal(consumers(), 1);
  await node.start();
  await loggedEntry(cluster, node);
  await cluster.until('the end of that consumer', () => consumers() === 0);
});

test('an interest stream that is restored without its consumers keeps its messages for them', async () => {
  const cluster = await tagged();
  const node = cluster.node('n1');
  const config = { retention: 'interest', ...onlyOn(node) };
  await fill(cluster.client(), 'S', config);
  await node.stop();
  const putBack = await copyOf(cluster, node, streamFolder);
  await node.start();
  await deleteEverywhere(cluster);
  await node.stop();
  await putBack();
  await node.start();
  const entry = await loggedEntry(cluster, node);
  await cluster.ready();
  await addStream(cluster.client(), 'S', config);
  await node.stop();
  await cluster.time.drive(folderOf(cluster, node).restore(entry, true));
  for (let starts = 0; starts < 2; starts++) {
    await node.start();
    await cluster.sleep(15_000);
    assert.equal(messagesOf(node, 'S'), 1);
    await node.stop();
  }
  await node.start();
  await cluster.ready();
  await cluster.leaderOf('S');
  await addConsumer(cluster.client(), 'S', 'C');
  assert.equal((await cluster.client().fetch('S', 'C')).length, 1);
});
