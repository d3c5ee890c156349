/** A member that is started without its cluster, and returns: its replicas are still those of the others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { foldStore } from '../../../src/cli/fold-store.ts';
import { silentLogger } from '../../../src/platform/logger.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { addStream, codeOf } from '../steps/meta-steps.ts';
import {
  filesWith,
  fill,
  folderOf,
  healthOf,
  messagesOf,
  onlyOn,
  quarantined,
  tagged,
} from './reconcile-world.ts';

async function stoppedMember(config: object = {}, end: 'stop' | 'powerCut' = 'stop') {
  const cluster = await tagged();
  const node = cluster.others(await cluster.metaLeader())[0]!;
  const client = cluster.client(cluster.others(node)[0]);
  await fill(client, 'S', config);
  await fill(client, 'OWN', onlyOn(node));
  await client.ack((await client.fetch('OWN', 'C'))[0]!);
  await cluster.sleep(500);
  await node[end]();
  return { cluster, node, client };
}

async function whileAlone(node: SimJsNode, work: () => Promise<void>): Promise<void> {
  const { config } = node;
  node.config = config.replace(/^cluster \{[^}]*\}/m, '');
  await node.start();
  await work();
  await node.stop();
  node.config = config;
}

/** Back in the cluster it leads S, with the messages of the cluster and no others. */
async function assertEqualReplica(cluster: SimJsCluster, node: SimJsNode): Promise<void> {
  await node.start();
  await cluster.sleep(10_000);
  const client = cluster.client(node);
  assert.equal(await client.store('S', 'of the cluster'), 2);
  if ((await cluster.leaderOf('S')) !== node)
    await client.api('STREAM.LEADER.STEPDOWN.S', { placement: { preferred: node.name } });
  await cluster.until('its lead', async () => (await cluster.leaderOf('S')) === node);
  const texts = (await client.fetch('S', 'C', 3)).map(({ payload }) => payload.toString());
  assert.deepEqual(texts, ['old-S', 'of the cluster']);
  const { message } = await client.api('STREAM.MSG.GET.S', { seq: 2 });
  assert.deepEqual([atob(message.data), messagesOf(node, 'S')], ['of the cluster', 2]);
}

for (const end of ['stop', 'powerCut'] as const) {
  test(`alone after a ${end}, a member serves its own streams and leaves its replicas as they are`, async () => {
    const { cluster, node } = await stoppedMember({}, end);
    await whileAlone(node, async () => {
      const client = cluster.client(node);
      assert.equal(await client.ask('S', 'written alone'), undefined);
      for (const subject of ['STREAM.PURGE.S', 'STREAM.DELETE.S', 'CONSUMER.DELETE.S.C'])
        assert.equal(await codeOf(client, subject), 10194, subject);
      for (const subject of ['STREAM.CREATE.S', 'STREAM.UPDATE.S'])
        assert.equal(await codeOf(client, subject, { name: 'S' }), 10194, subject);
      assert.equal(await codeOf(client, 'STREAM.RESTORE.S', { config: { name: 'S' } }), 10130);
      assert.match(await healthOf(cluster, node), /'A > S' could not be recovered/);
      assert.ok(
        node.log.some((line) => /'A > S' is offline: .*start the server in its cluster/.test(line)),
      );
      assert.equal(await client.store('OWN'), 2);
    });
    await assertEqualReplica(cluster, node);
    assert.equal(await cluster.client().store('OWN'), 3);
    assert.deepEqual(await quarantined(cluster, node), []);
  });
}

test('nothing expires in a replica while its server runs alone', async () => {
  const { cluster, node } = await stoppedMember({ max_age: 20e9 });
  const contents = async (): Promise<Buffer[]> => {
    const paths = (await filesWith(cluster, node, '')).filter((path) => path.includes('/S/'));
    return cluster.time.drive(Promise.all(paths.map((path) => node.disk.readFile(path))));
  };
  const before = await contents();
  await whileAlone(node, () => cluster.sleep(30_000));
  assert.ok(before.length > 0);
  assert.deepEqual(await contents(), before);
});

test('a replica that was detached is served alone, and is fetched anew in the cluster', async () => {
  const { cluster, node } = await stoppedMember();
  await cluster.time.drive(folderOf(cluster, node).detach('A', 'S'));
  await whileAlone(node, async () => {
    const client = cluster.client(node);
    assert.equal(await client.store('S', 'written alone'), 2);
    await client.ack((await client.fetch('S', 'C'))[0]!);
  });
  await assertEqualReplica(cluster, node);
  assert.deepEqual(await quarantined(cluster, node), ['raft', 'raft', 'stream S']);
});

test('a stream whose replicas are all detached does not begin empty', async () => {
  const { cluster } = await stoppedMember();
  for (const node of cluster.nodes) {
    await node.stop();
    await cluster.time.drive(folderOf(cluster, node).detach('A', 'S'));
  }
  await cluster.startAll();
  await cluster.sleep(20_000);
  assert.equal(await codeOf(cluster.client(), 'STREAM.INFO.S'), 10194);
  for (const node of cluster.nodes) assert.equal(messagesOf(node, 'S'), 1);
});

for (const isMadeAgain of [false, true]) {
  test(`a replica that was purged alone${isMadeAgain ? ', and made again,' : ''} is fetched anew`, async () => {
    const { cluster, node } = await stoppedMember();
    await whileAlone(node, async () => {
      await cluster.client(node, 'SYS').api('ACCOUNT.PURGE.A');
      if (!isMadeAgain) return;
      const client = cluster.client(node);
      await addStream(client, 'S', { num_replicas: 1 });
      for (const text of ['written', 'alone']) await client.store('S', text);
    });
    await assertEqualReplica(cluster, node);
  });
}

test('the journal of a member is folded with its replicas', async () => {
  const cluster = await tagged();
  const [node] = cluster.nodes as [SimJsNode];
  const client = cluster.client();
  await fill(client, 'S');
  await cluster.sleep(500);
  await node.kill();
  const warnings: string[] = [];
  const folded = foldStore({
    platform: { ...cluster.platform, disk: node.disk },
    logger: { ...silentLogger, warn: (line) => warnings.push(line) },
    storeDir: '/data',
    encryption: { key: '', oldKey: '', cipher: 'chacha' },
  });
  assert.equal(await cluster.time.drive(folded), 'done');
  assert.deepEqual(
    warnings.filter((line) => line.includes('offline')),
    [],
  );
  await assertEqualReplica(cluster, node);
  assert.deepEqual(await quarantined(cluster, node), []);
});

test('store fold lets nothing expire in a replica, so it does not take that for damage', async () => {
  const cluster = await tagged();
  const node = cluster.node('n1');
  await fill(cluster.client(), 'S', { max_age: 20e9, duplicate_window: 1e9 });
  await cluster.sleep(2000);
  for (const one of cluster.nodes) one.powerCut();
  await cluster.sleep(30_000);
  const folded = foldStore({
    platform: { ...cluster.platform, disk: node.disk },
    logger: silentLogger,
    storeDir: '/data',
    encryption: { key: '', oldKey: '', cipher: 'chacha' },
  });
  await cluster.time.drive(folded);
  assert.deepEqual(
    node.disk.filesBelow('/data').filter((path) => path.endsWith('replica.tnatsd')),
    [],
  );
});
