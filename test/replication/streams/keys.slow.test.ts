/** The life of keys in whole servers. What a power cut does at each step of a conversion is in src/store/keys. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../../src/base/test-support/project-root.ts';
import { encodeS2Stream } from '../../../src/codec/s2-stream.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { type SimJsNode, simStoreDir } from '../harness/sim-js-node.ts';
import { restore } from '../steps/meta-steps.ts';
import { create, lead, sameEverywhere } from '../steps/stream-works.ts';
import { lifeOfKeys, SecretStream, secret, setKeys } from './key-changes.ts';

const streamDirectory = `${simStoreDir}/jetstream/A/streams/S`;

function filesWithSecret({ disk }: SimJsNode): string[] {
  return disk.filesBelow(simStoreDir).filter((path) => disk.readFileSync(path).includes(secret));
}

function contentOf({ disk }: SimJsNode): Map<string, Buffer> {
  return new Map(disk.filesBelow(simStoreDir).map((path) => [path, disk.readFileSync(path)]));
}

function assertUndamaged({ disk, log }: SimJsNode): void {
  assert.ok(!disk.existsSync(`${simStoreDir}/jetstream.quarantine`), log.join('\n'));
}

async function alone(jetstream = '') {
  const cluster = await SimJsCluster.alone({ jetstream });
  const node = cluster.node('n1');
  const restart = async (keys: string): Promise<void> => {
    await node.stop();
    setKeys(node, keys);
    await node.start();
  };
  return { cluster, node, restart, stream: await SecretStream.create(cluster.client(), 1) };
}

for (const end of ['stop', 'kill', 'powerCut'] as const) {
  test(`one server gets a key, another key and another cipher, each after a ${end}`, async () => {
    const { cluster, node, stream } = await alone();
    await cluster.sleep(3000);
    for (const keys of lifeOfKeys) {
      await stream.add(cluster.client());
      await node[end]();
      setKeys(node, keys);
      await node.start();
      await stream.check(cluster.client());
      await stream.add(cluster.client());
      assert.deepEqual(filesWithSecret(node), [], keys);
    }
    await node.stop();
    assert.deepEqual(filesWithSecret(node), []);
    assertUndamaged(node);
  });

  test(`a cluster gets a key, another key and another cipher, server by server, each after a ${end}`, async () => {
    const cluster = await SimJsCluster.start();
    const stream = await SecretStream.create(cluster.client(), 3);
    for (const keys of lifeOfKeys) {
      for (const node of cluster.nodes) {
        await node[end]();
        setKeys(node, keys);
        await node.start();
        await cluster.metaLeader();
        await cluster.leaderOf('S', 'C');
        await stream.add(await lead(cluster, 'S', node));
        await stream.check(cluster.client());
        assert.deepEqual(filesWithSecret(node), [], keys);
      }
    }
    await sameEverywhere(cluster, 'S');
    cluster.nodes.forEach(assertUndamaged);
  });
}

test('a wrong or missing key: streams are offline, say why, and are not touched', async () => {
  const { cluster, node, restart, stream } = await alone('key: right');
  await node.stop();
  const before = contentOf(node);
  for (const [keys, reason] of [
    ['key: wrong', /wrong key/],
    ['key: wrong, prev_key: other, cipher: aes', /wrong key/],
    ['', /no key is configured/],
    ['prev_key: right', /no key is configured/],
  ] as const) {
    await restart(keys);
    assert.match((await cluster.client().tryApi('STREAM.INFO.S')).error.description, reason);
    await node.stop();
    assert.deepEqual(contentOf(node), before);
  }
  await restart('key: right');
  await stream.check(cluster.client());
});

test('a server of a cluster starts only with both keys while a rotation is not finished', async () => {
  const cluster = await SimJsCluster.start({ jetstream: 'key: one' });
  const stream = await SecretStream.create(cluster.client(), 3);
  const node = cluster.node('n1');
  await node.stop();
  setKeys(node, 'key: two, prev_key: one');
  node.disk.fail('write', 'ENOSPC', { path: 'streams/S/obs', times: 100 });
  await assert.rejects(node.start(), /too little free space to convert the store/);
  node.mendDisk();
  for (const keys of ['key: one', 'key: two', '']) {
    setKeys(node, keys);
    await assert.rejects(node.start(), /a key change was not finished/);
  }
  setKeys(node, 'key: two, prev_key: one');
  await node.start();
  await stream.check(await lead(cluster, 'S', node));
  assertUndamaged(node);
});

test('a first key after a crash on a full disk: nothing is converted until the journal is in the files', async () => {
  const { cluster, node, stream } = await alone();
  await node.kill();
  // No room for a new journal, which is larger than anything that a conversion writes.
  node.disk.fail('write', 'ENOSPC', { path: '.journal', times: 1000 });
  setKeys(node, 'key: one');
  await assert.rejects(node.start(), /too little free space to convert the store/);
  node.mendDisk();
  await node.start();
  await stream.check(cluster.client());
  assert.deepEqual(filesWithSecret(node), []);
  assertUndamaged(node);
});

test('an account without JetStream has its streams converted, and finds them later', async () => {
  const { cluster, node, restart, stream } = await alone();
  const { config } = node;
  node.config = config.replace('A { jetstream: enabled,', 'A {');
  for (const keys of ['key: one', 'key: two, prev_key: one', 'key: two']) await restart(keys);
  assert.deepEqual(filesWithSecret(node), []);
  node.config = node.config.replace('A {', 'A { jetstream: enabled,');
  await node.reload();
  await stream.check(cluster.client());
});

test('a stream that comes in plain text after the start is offline until the next one', async () => {
  const { cluster, node, restart, stream } = await alone();
  node.config = node.config.replace('A { jetstream: enabled,', 'A {');
  await node.stop();
  await cluster.time.drive(node.disk.rename(streamDirectory, '/aside'));
  await restart('key: one');
  await cluster.time.drive(node.disk.rename('/aside', streamDirectory));
  node.config = node.config.replace('A {', 'A { jetstream: enabled,');
  await node.reload();
  assert.match((await cluster.client().tryApi('STREAM.INFO.S')).error.description, /not encrypted/);
  await restart('key: one');
  await stream.check(cluster.client());
});

test('a schedule keeps its time through changes of keys', async () => {
  const { cluster, restart } = await alone();
  const due = () => cluster.client().tryApi('STREAM.MSG.GET.S', { last_by_subj: 'S.due' });
  for (const minutes of [30, 35]) await cluster.sleep(minutes * 60_000);
  // Only sched.db knows from here on when it is due next.
  await cluster.client().api('STREAM.MSG.DELETE.S', { seq: (await due()).message.seq });
  await cluster.sleep(45 * 60_000);
  for (const keys of lifeOfKeys) await restart(keys);
  assert.equal((await due()).message, undefined);
  await cluster.sleep(15 * 60_000);
  assert.notEqual((await due()).message, undefined);
});

test('definitions are encrypted too, also of a stream that is offline', async () => {
  const { cluster, node, restart } = await alone();
  const client = cluster.client();
  await create(client, 'T', { num_replicas: 1, description: secret });
  const config = { durable_name: 'C', description: secret };
  await client.api('CONSUMER.CREATE.T.C', { stream_name: 'T', config });
  await node.stop();
  node.disk.writeFileSync(`${streamDirectory}/meta.sum`, 'wrong');
  await restart('key: one');
  assert.deepEqual(filesWithSecret(node), []);
  assert.match((await cluster.client().tryApi('STREAM.INFO.S')).error.description, /checksums/);
  assert.equal((await cluster.client().api('CONSUMER.INFO.T.C')).config.description, secret);
});

test('the plain files of an old backup are encrypted when it is restored', async (t) => {
  const cwd = join(projectRoot, 'test/fixtures/store/consumers/jetstream/$G/streams/CONS');
  const made = spawnSync('tar', ['-cf', '-', 'meta.inf', 'meta.sum', 'msgs', 'obs'], { cwd });
  if (made.status !== 0) return t.skip('no tar here');
  const { cluster, node, restart } = await alone('key: one');
  const { Created: _, ...config } = JSON.parse(readFileSync(join(cwd, 'meta.inf'), 'utf8'));
  const chunks = [encodeS2Stream(made.stdout), Buffer.alloc(0)];
  const answer = await restore(cluster, cluster.client(), { config, state: {}, chunks });
  assert.equal(answer.state?.messages, 20, JSON.stringify(answer));
  const block = readFileSync(join(cwd, 'msgs/1.blk'));
  for (const [path, bytes] of contentOf(node)) {
    assert.ok(!bytes.includes(block) && !bytes.includes('durable_name'), path);
  }
  await restart('key: one');
  assert.equal((await cluster.client().api('CONSUMER.INFO.CONS.push')).num_ack_pending, 12);
});
