/** Files of a server that was away: what the cluster has deleted leaves the disk, and nothing else does. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { ownerFile } from '../../../src/jetstream/context/owner-file.ts';
import { deletedKeptMs } from '../../../src/jetstream/recovery/deleted-streams.ts';
import { replaceFile } from '../../../src/platform/files/replace-file.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { addConsumer, addStream, backUp, codeOf, restore } from '../steps/meta-steps.ts';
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
  remove,
  store,
  streamOf,
  tagged,
} from './reconcile-world.ts';

async function started(servers = 3) {
  const cluster = await tagged({ servers });
  const leader = await cluster.metaLeader();
  return { cluster, client: cluster.client(leader), leader, away: cluster.others(leader)[0]! };
}

/** As nats-server, and earlier versions, leave a stream. */
function forgetOwner(cluster: SimJsCluster, node: SimJsNode, name: string): Promise<void> {
  return cluster.time.drive(node.disk.unlink(`${store}/A/streams/${name}/${ownerFile.name}`));
}

/** Nothing is left in the store now, and nothing is left in quarantine a day later. */
async function assertGone(cluster: SimJsCluster, node: SimJsNode, text = 'old-'): Promise<void> {
  const isKept = (path: string): boolean => path.startsWith(`${store}.quarantine/strays/deleted-`);
  const files = await filesWith(cluster, node, text);
  assert.deepEqual(
    files.filter((path) => !isKept(path)),
    [],
  );
  if ((await quarantined(cluster, node)).length > 0) {
    await node.stop();
    for (const one of cluster.nodes) one.clockOffsetMs += deletedKeptMs;
    await node.start();
    await cluster.until('the removal', () =>
      node.log.some((line) => line.includes('after 24 hours')),
    );
    await cluster.sleep(100);
    await node.stop();
  }
  assert.deepEqual(await filesWith(cluster, node, text), []);
  assert.deepEqual(await quarantined(cluster, node), []);
}

test('streams that are older than their assignments keep their messages', async () => {
  const { cluster, client, leader, away } = await started();
  await fill(client, 'R1', onlyOn(away));
  await fill(client, 'R3');
  // What a repeated create did before nats-server 2.14.5.
  const { applied } = metaOf(leader);
  for (const one of [...applied.streams('A')]) {
    const assignment = { ...one, created: '2100-01-01T00:00:00Z', reply: undefined };
    metaOf(leader).propose({ op: 'assign', assignment });
  }
  await cluster.sleep(500);
  for (const node of cluster.nodes) await node.stop();
  await forgetOwner(cluster, away, 'R1');
  for (const node of cluster.nodes) await forgetOwner(cluster, node, 'R3');
  await cluster.startAll();
  for (const name of ['R1', 'R3']) {
    await cluster.leaderOf(name);
    assert.equal(await cluster.client().store(name), 2);
  }
  for (const node of cluster.nodes) assert.deepEqual(await quarantined(cluster, node), []);
});

for (const hasOwnerFiles of [true, false]) {
  const files = hasOwnerFiles ? 'own files' : 'files of another version';
  test(`what was deleted while a server was away leaves its disk, though the others have restarted: ${files}`, async () => {
    const { cluster, client, away } = await started();
    await fill(client, 'R1', onlyOn(away));
    for (const name of ['R3', 'AGAIN']) await fill(client, name);
    await addStream(client, 'KEPT');
    await addConsumer(client, 'KEPT', 'D', { description: 'old-consumer' });
    await cluster.sleep(500);
    await away.stop();
    if (!hasOwnerFiles)
      for (const name of ['R1', 'R3', 'AGAIN']) await forgetOwner(cluster, away, name);
    await cluster.sleep(500);
    for (const name of ['R1', 'R3', 'AGAIN']) await client.api(`STREAM.DELETE.${name}`);
    await client.api('CONSUMER.DELETE.KEPT.D');
    await addStream(client, 'AGAIN');
    for (const text of ['new', 'newer']) await client.store('AGAIN', text);
    for (const node of cluster.others(away)) await node.stop();
    await Promise.all(cluster.others(away).map((node) => node.start()));
    await cluster.metaLeader();
    await away.start();
    await cluster.until('the new stream', () => messagesOf(away, 'AGAIN') === 2);
    // After a restart of all its members, a group may need a whole election timeout.
    await cluster.leaderOf('KEPT');
    await cluster.sleep(3000);
    assert.equal(await healthOf(cluster, away), 'ok');
    await away.stop();
    await assertGone(cluster, away);
  });
}

test('a stream with one replica that is made again behind a partition begins empty', async () => {
  const { cluster, client, away } = await started();
  await fill(client, 'S', onlyOn(away));
  cluster.partition(away);
  cluster.cut(away);
  const briefly = { timeoutMs: 500 };
  await client.tryApi('STREAM.DELETE.S', '', briefly);
  await client.tryApi('STREAM.CREATE.S', { name: 'S', ...onlyOn(away) }, briefly);
  await compact(cluster);
  cluster.heal();
  await cluster.until('the new stream', () => messagesOf(away, 'S') === 0);
  assert.equal(await cluster.client(away).store('S', 'new'), 1);
  // The server was running all the time, so nobody can have put these files back.
  assert.deepEqual(await filesWith(cluster, away, 'old-'), []);
  await assertGone(cluster, away);
});

test('a power cut at any moment of the return brings no old message back, and leaves none', async () => {
  for (let afterMs = 0; ; afterMs += sampleCount(27, 9)) {
    const { cluster, client, away } = await started();
    for (const name of ['GONE', 'AGAIN']) await fill(client, name);
    await cluster.sleep(500);
    await away.stop();
    if (afterMs % 2 === 1)
      for (const name of ['GONE', 'AGAIN']) await forgetOwner(cluster, away, name);
    await cluster.sleep(500);
    for (const name of ['GONE', 'AGAIN']) await client.api(`STREAM.DELETE.${name}`);
    await addStream(client, 'AGAIN');
    await client.store('AGAIN', 'new');
    await compact(cluster);
    await away.start();
    const isReplaced = (): boolean => metaOf(away).applied.stream('A', 'GONE') === undefined;
    while (metaOf(away).state === 'replaying' || !isReplaced()) await cluster.sleep(1);
    await cluster.sleep(afterMs);
    const isOver =
      streamOf(away, 'AGAIN')?.replica?.group.isCurrent &&
      streamOf(away, 'AGAIN')?.consumers.size === 0;
    away.powerCut();
    await away.start();
    await cluster.sleep(8000);
    assert.equal(messagesOf(away, 'AGAIN'), 1);
    await away.stop();
    await assertGone(cluster, away);
    if (isOver) break;
  }
});

test('copies that were scaled down or moved away meanwhile leave the disk', async () => {
  const { cluster, client, leader } = await started(5);
  await fill(client, 'DOWN', { num_replicas: 5 });
  const { cluster: group } = await addStream(client, 'MOVED');
  await client.store('MOVED', 'old-MOVED');
  const holders: string[] = [group.leader, ...group.replicas.map(({ name }: SimJsNode) => name)];
  const away = cluster.node(holders.find((name) => name !== leader.name)!);
  const target = cluster.nodes.find(({ name }) => !holders.includes(name))!;
  await cluster.sleep(500);
  await away.stop();
  await cluster.sleep(500);
  const settled = (name: string) =>
    cluster.until(name, () => !metaOf(leader).applied.stream('A', name)?.group.desired);
  for (const name of ['DOWN', 'MOVED']) {
    await client.api(`STREAM.UPDATE.${name}`, { name, num_replicas: 1 });
    await settled(name);
  }
  await client.api('STREAM.UPDATE.MOVED', { name: 'MOVED', ...onlyOn(target) });
  await settled('MOVED');
  await compact(cluster);
  await away.start();
  await cluster.sleep(8000);
  await away.stop();
  await assertGone(cluster, away);
  assert.equal(messagesOf(target, 'MOVED'), 1);
});

test('an account that was removed and purged meanwhile leaves the disk', async () => {
  const { cluster, leader, away } = await started();
  await fill(cluster.client(leader, 'B'), 'S');
  await cluster.sleep(500);
  await away.stop();
  for (const node of cluster.nodes) node.config = node.config.replace(/^ *B \{.*/m, '');
  for (const node of cluster.running) await node.reload();
  await cluster.client(leader, 'SYS').api('ACCOUNT.PURGE.B');
  await compact(cluster);
  await away.start();
  await cluster.sleep(5000);
  await away.stop();
  await assertGone(cluster, away);
});

test('a stream that was deleted and restored meanwhile has the backup, and its consumer', async () => {
  const { cluster, client, away } = await started();
  await addStream(client, 'S');
  await addConsumer(client, 'S', 'C');
  await client.store('S', 'saved');
  const backup = await backUp(cluster, client, 'S');
  await client.store('S', 'old-S');
  await cluster.sleep(500);
  await away.stop();
  await cluster.sleep(500);
  await client.api('STREAM.DELETE.S');
  await restore(cluster, client, backup);
  await compact(cluster);
  await away.start();
  await cluster.sleep(15_000);
  assert.deepEqual([messagesOf(away, 'S'), streamOf(away, 'S')?.consumers.size], [1, 1]);
  await away.stop();
  await assertGone(cluster, away);
});

test('nothing is deleted when the snapshot is that of servers which began anew', async () => {
  const { cluster, client, away } = await started();
  await fill(client, 'R1', onlyOn(away));
  await fill(client, 'R3');
  await cluster.sleep(500);
  await away.stop();
  const others = cluster.others(away);
  const routes = JSON.stringify(others.map(({ address }) => `nats://${address}:6222`));
  for (const node of others) {
    await node.wipe();
    node.config = node.config.replace(/^routes: .*/m, `routes: ${routes}`);
  }
  await Promise.all(others.map((node) => node.start()));
  const anew = cluster.client(await cluster.metaLeader());
  await cluster.sleep(2000);
  // Their log gets longer, and their term higher. They even delete streams of the same names.
  for (let round = 0; round < 10; round++) {
    for (const name of ['R1', 'R3']) {
      await addStream(anew, name, { num_replicas: 2 });
      await anew.api(`STREAM.DELETE.${name}`);
    }
  }
  for (let term = 0; term < 4; term++) {
    await cluster.time.drive(metaOf(await cluster.metaLeader()).group.stepDown());
    await cluster.sleep(1000);
  }
  await compact(cluster);
  await away.start();
  await cluster.sleep(10_000);
  assert.deepEqual(await quarantined(cluster, away), ['raft', 'raft', 'stream R1', 'stream R3']);
  for (const name of ['R1', 'R3'])
    assert.notDeepEqual(await filesWith(cluster, away, `old-${name}`), []);
});

test('a power cut on the way into quarantine loses nothing', async () => {
  for (let afterMs = 0, isOver = false; !isOver; afterMs += sampleCount(45, 15)) {
    const { cluster, client, away } = await started();
    await fill(client, 'S', onlyOn(away));
    for (const node of cluster.nodes) {
      await node.stop();
      await remove(cluster, node, 'SYS/_js_/_meta_');
    }
    await cluster.startAll();
    while (streamOf(away, 'S') !== undefined) await cluster.sleep(1);
    await cluster.sleep(afterMs);
    isOver = away.log.some((line) => line.includes('are kept in'));
    away.powerCut();
    await away.start();
    await cluster.sleep(12_000);
    assert.deepEqual(await quarantined(cluster, away), ['stream S']);
    assert.match((await filesWith(cluster, away, 'old-S')).join(), /^[^,]*quarantine[^,]*\.blk$/);
  }
});

test('an orphan is restored into a cluster as the only replica of a new stream', async () => {
  const { cluster, client, away } = await started();
  await fill(client, 'S');
  await client.ack((await client.fetch('S', 'C'))[0]!);
  await cluster.sleep(500);
  for (const node of cluster.nodes) {
    await node.stop();
    await remove(cluster, node, 'SYS/_js_/_meta_');
  }
  await cluster.startAll();
  await cluster.ready();
  await cluster.sleep(5000);
  await addStream(cluster.client(), 'S', onlyOn(away));
  await addConsumer(cluster.client(), 'S', 'C');
  await away.stop();
  const folder = folderOf(cluster, away);
  const { id } = (await cluster.time.drive(folder.list())).find(({ kind }) => kind === 'stream')!;
  await cluster.time.drive(folder.restore(id, true));
  await away.start();
  await cluster.leaderOf('S');
  assert.equal((await cluster.client().api('CONSUMER.INFO.S.C')).ack_floor.stream_seq, 1);
  await cluster.client().api('STREAM.UPDATE.S', { name: 'S', num_replicas: 3 });
  await cluster.until('three copies', () =>
    cluster.nodes.every((node) => messagesOf(node, 'S') === 1),
  );
});

for (const choice of ['serve the files', 'begin empty']) {
  test(`the only replica is offline while its files are in doubt, until an operator says: ${choice}`, async () => {
    const { cluster, client, away } = await started();
    await fill(client, 'S', onlyOn(away));
    await away.stop();
    const stranger = ownerFile.encode({
      owner: { createdNs: 1n, group: 'G', sync: 'S', isReplicated: false },
    });
    const path = `${store}/A/streams/S/${ownerFile.name}`;
    await cluster.time.drive(replaceFile(away.disk, path, stranger, 0o600));
    await away.start();
    await cluster.sleep(5000);
    assert.equal(await codeOf(client, 'STREAM.INFO.S'), 10194);
    assert.equal(await client.ask('S'), undefined);
    assert.match(
      await healthOf(cluster, away),
      /may belong to a different stream.*tnatsd store detach/,
    );
    if (choice === 'begin empty') {
      await client.api('STREAM.DELETE.S');
      await addStream(client, 'S', onlyOn(away));
      assert.deepEqual(await quarantined(cluster, away), ['stream S']);
    } else {
      await away.stop();
      await cluster.time.drive(folderOf(cluster, away).detach('A', 'S'));
      await away.start();
    }
    await cluster.leaderOf('S');
    assert.equal(await client.store('S'), choice === 'begin empty' ? 1 : 2);
  });
}
