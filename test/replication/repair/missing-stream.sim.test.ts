/** A stream with one replica whose server comes back without its files, and the streams that only look like that. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { StreamSteps } from '../../../src/jetstream/meta/reconcile/stream-steps.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';
import { healthErrorOf, logged, patchesOf, untilHealthy } from './healing-steps.ts';
import { lossesOf, lossFindings, removeFolder, repair, unmount } from './loss-steps.ts';

const onN3 = { num_replicas: 1, placement: { tags: ['n3'] } };
const startCluster = () => SimJsCluster.start({ own: (index) => `server_tags: [n${index + 1}]` });

async function withSingle(name = 'S') {
  const cluster = await startCluster();
  const client = cluster.client();
  await addStream(client, name, { ...onN3, subjects: ['S'] });
  await addConsumer(client, name, 'C');
  for (let i = 0; i < 5; i++) await client.store('S');
  return { cluster, client, owner: cluster.node('n3') };
}

async function assertOffline(cluster: SimJsCluster, name = 'S'): Promise<void> {
  const client = cluster.client();
  await cluster.sleep(15_000);
  assert.equal(await client.ask('S'), undefined);
  for (const info of [`STREAM.INFO.${name}`, `CONSUMER.INFO.${name}.C`]) {
    const { error } = await client.tryApi(info);
    assert.match(error.description, /only replica are missing/);
    if (info.startsWith('STREAM')) assert.deepEqual([error.code, error.err_code], [410, 10194]);
  }
  assert.deepEqual(await lossesOf(cluster), [`stream_missing ${name}`]);
}

test('a stream stays offline while its volume is not mounted, and goes on when the volume is back', async () => {
  const { cluster, client, owner } = await withSingle();
  const volume = await unmount(owner);
  for (const end of ['kill', 'stop'] as const) {
    await owner.start();
    await assertOffline(cluster);
    assert.match(healthErrorOf(owner)!, /only replica are missing/);
    // Applications create their streams at every start.
    await assert.rejects(addStream(client, 'S', { ...onN3, subjects: ['S'] }), /are missing/);
    await owner[end]();
  }
  owner.disk = volume;
  await owner.start();
  await untilHealthy(cluster, owner);
  await cluster.sleep(5000);
  assert.equal(await client.store('S'), 6);
  assert.deepEqual(await lossesOf(cluster), []);
});

test('so does a stream that was created on the empty directory, when the volume is back', async () => {
  const cluster = await startCluster();
  const [client, owner] = [cluster.client(), cluster.node('n3')];
  const volume = await unmount(owner);
  await owner.start();
  await cluster.sleep(15_000);
  await addStream(client, 'S', onN3);
  await addConsumer(client, 'S', 'C');
  await client.store('S');
  await owner.stop();
  owner.disk = volume;
  await owner.start();
  await assertOffline(cluster);
});

test('a stream whose folder alone is gone is offline, and can be deleted and created again', async () => {
  const { cluster, client, owner } = await withSingle();
  await owner.stop();
  await removeFolder(cluster, owner, 'A/streams/S');
  await owner.start();
  await assertOffline(cluster);
  await client.api('STREAM.DELETE.S');
  assert.deepEqual(await lossesOf(cluster), []);
  await addStream(client, 'S', onN3);
  assert.equal(await client.store('S'), 1);
});

test('more replicas do not hide the loss', async () => {
  const cluster = await SimJsCluster.start();
  await addStream(cluster.client(), 'S', { num_replicas: 1 });
  await addConsumer(cluster.client(), 'S', 'C');
  await cluster.client().store('S');
  const { config } = await cluster.client().api('STREAM.INFO.S');
  const owner = await cluster.leaderOf('S');
  await unmount(owner);
  await owner.start();
  await cluster.sleep(15_000);
  const client = cluster.client();
  await client.tryApi('STREAM.UPDATE.S', { ...config, num_replicas: 3 });
  await cluster.sleep(30_000);
  assert.equal(await client.ask('S'), undefined);
  assert.deepEqual(await lossesOf(cluster), ['stream_missing S']);
  await repair(cluster, owner, 'S', 'accept');
  await cluster.sleep(30_000);
  assert.equal(await client.store('S'), 1);
  assert.equal((await client.api('STREAM.INFO.S')).cluster.replicas.length, 2);
  assert.deepEqual(await lossesOf(cluster), []);
});

test('an accepted loss begins a new stream with the same consumers, and the old files do not replace it', async () => {
  const name = '$MQTT_rmsgs';
  const { cluster, client, owner } = await withSingle(name);
  const { created } = await client.api(`STREAM.INFO.${name}`);
  const volume = await unmount(owner);
  await owner.start();
  await assertOffline(cluster, name);
  const [found] = await lossFindings(cluster);
  assert.match(JSON.stringify(found), /tnatsd repair '\$MQTT_rmsgs' --accept-loss/);
  assert.equal((await repair(cluster, owner, name, 'replica')).replica.state, 'lost');
  await repair(cluster, owner, name, 'accept');
  await untilHealthy(cluster, owner);
  assert.equal(await client.store('S'), 1);
  assert.equal((await client.fetch(name, 'C')).length, 1);
  assert.notEqual((await client.api(`STREAM.INFO.${name}`)).created, created);
  assert.deepEqual(await lossesOf(cluster), []);

  await owner.stop();
  owner.disk = volume;
  await owner.start();
  await assertOffline(cluster, name);
  assert.equal(logged(owner, /not the same stream/).length, 1);
});

for (const end of ['kill', 'wipe'] as const) {
  test(`a stream that was assigned to a server that was down is created when it returns: ${end}`, async () => {
    const cluster = await startCluster();
    const owner = cluster.node('n3');
    if ((await cluster.metaLeader()) === owner) {
      await cluster.client(undefined, 'SYS').api('META.LEADER.STEPDOWN');
      await cluster.sleep(2000);
    }
    await owner[end]();
    await cluster.client().tryApi('STREAM.CREATE.S', { name: 'S', ...onN3 });
    assert.ok(clusterOf(cluster.node('n1').jetstream)!.meta.applied.stream('A', 'S'));
    await owner.start();
    assert.equal(await cluster.leaderOf('S'), owner);
    assert.equal(await cluster.client().store('S'), 1);
    assert.deepEqual(await lossesOf(cluster), []);
  });
}

test('so is a stream whose server crashed while it created it', async (t) => {
  const cluster = await startCluster();
  const [owner, patches] = [cluster.node('n3'), patchesOf(t)];
  patches.around(StreamSteps, 'run', () => new Promise<void>(() => {}));
  await cluster.client().tryApi('STREAM.CREATE.S', { name: 'S', ...onN3 });
  await owner.kill();
  patches.undo();
  await owner.start();
  assert.equal(await cluster.leaderOf('S'), owner);
  assert.deepEqual(await lossesOf(cluster), []);
});

test('a report of the creation that is lost is repeated', async () => {
  const cluster = await startCluster();
  // This meta leader ignores the reports, as one of an older version does.
  clusterOf((await cluster.metaLeader()).jetstream)!.creations.onMetaLeader(false);
  await addStream(cluster.client(), 'S', onN3);
  const isMarked = () =>
    clusterOf(cluster.node('n1').jetstream)!.meta.applied.stream('A', 'S')!.tnatsd_creating;
  await cluster.sleep(3000);
  assert.equal(isMarked(), true);
  await cluster.client(undefined, 'SYS').api('META.LEADER.STEPDOWN');
  await cluster.until('the end of the mark', () => !isMarked(), 10_000);
});

test('a stream in memory begins again empty', async () => {
  const cluster = await startCluster();
  await addStream(cluster.client(), 'S', { ...onN3, storage: 'memory' });
  await unmount(cluster.node('n3'));
  await cluster.startAll();
  await cluster.leaderOf('S');
  assert.deepEqual(await lossesOf(cluster), []);
});
