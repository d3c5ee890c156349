/** Each server opens what the other has converted; and the commands that look at a store. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { builtRoot } from '../../../src/platform/test-support/built-root.ts';
import type { TargetKind } from '../../conformance/target.ts';
import { foldStore } from '../../stores/fold.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';
import { create, lead } from '../steps/stream-works.ts';
import { SecretStream, secret, setKeys } from './key-changes.ts';

function contentOf({ storeDir }: ProcessJsNode): Map<string, Buffer> {
  const paths = readdirSync(storeDir, { recursive: true, encoding: 'utf8' });
  const content = new Map<string, Buffer>();
  for (const path of paths) {
    try {
      if (statSync(join(storeDir, path)).isFile())
        content.set(path, readFileSync(join(storeDir, path)));
    } catch (error) {
      // A running server renames and removes files.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
  return content;
}

function filesWithSecret(node: ProcessJsNode): string[] {
  return [...contentOf(node)].filter(([, bytes]) => bytes.includes(secret)).map(([path]) => path);
}

async function restart(node: ProcessJsNode, kind: TargetKind, keys: string): Promise<void> {
  await node.stop();
  setKeys(node, keys);
  await node.start(kind);
}

async function alone(t: TestContext, kind: TargetKind) {
  const cluster = await ProcessJsCluster.prepare(t, [kind]);
  const node = cluster.node('n1');
  node.config = node.config.replace(/^cluster \{[^}]*\}/m, '');
  await node.start();
  return { cluster, node, stream: await SecretStream.create(cluster.client(), 1) };
}

/** What the converting server is given, and the one after it. */
const changes = [
  ['key: one', 'key: one'],
  ['key: two, prev_key: one', 'key: two'],
  ['key: two, cipher: aes', 'key: two, cipher: aes'],
  ['key: three, prev_key: two', 'key: three'],
] as const;

test('nats-server opens what tnatsd has converted', async (t) => {
  const { cluster, node, stream } = await alone(t, 'nats-server');
  for (const [converting, after] of changes) {
    await restart(node, 'tnatsd', converting);
    await stream.add(cluster.client());
    await node.stop();
    assert.deepEqual(filesWithSecret(node), []);
    await restart(node, 'nats-server', after);
    await stream.check(cluster.client());
    await stream.add(cluster.client());
  }
  assert.doesNotMatch(node.log.join('\n'), /\[ERR\]|from index errored/);
});

test('tnatsd opens what nats-server has converted in part, and finishes it', async (t) => {
  const { cluster, node, stream } = await alone(t, 'tnatsd');
  for (const [converting, after] of changes) {
    await restart(node, 'nats-server', converting);
    await restart(node, 'tnatsd', converting);
    await restart(node, 'tnatsd', after);
    await stream.check(cluster.client());
    await stream.add(cluster.client());
    await node.stop();
    assert.deepEqual(filesWithSecret(node), []);
  }
});

test('nats-server takes over a member of a cluster that tnatsd has converted', async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['tnatsd', 'tnatsd', 'tnatsd']);
  const stream = await SecretStream.create(cluster.client(), 3);
  const node = cluster.node('n1');
  let made = 0;
  for (const [converting, after] of [
    changes[0],
    ['key: two, prev_key: one, cipher: aes', 'key: two, cipher: aes'],
  ]) {
    await restart(node, 'tnatsd', converting);
    await cluster.metaLeader();
    // It makes Raft groups of its own, too.
    await create(cluster.client(), `T${++made}`);
    await lead(cluster, `T${made}`, node);
    assert.deepEqual(filesWithSecret(node), []);
    await restart(node, 'nats-server', after);
    await cluster.metaLeader();
    await cluster.leaderOf('S', 'C');
    await lead(cluster, `T${made}`, node);
    await stream.check(await lead(cluster, 'S', node));
    await stream.add(cluster.client());
  }
  assert.doesNotMatch(node.log.join('\n'), /unable to recover keys|authentication failed/);
});

test('-t converts nothing; store fold converts, and refuses a wrong key', async (t) => {
  const { cluster, node, stream } = await alone(t, 'tnatsd');
  await restart(node, 'tnatsd', 'key: one');
  await stream.add(cluster.client());
  await node.kill();
  const before = contentOf(node);
  setKeys(node, 'key: two, prev_key: one');
  writeFileSync(`${node.storeDir}.test.conf`, node.config.replace(/^/, 'listen: "127.0.0.1:-1"\n'));
  const program = join(builtRoot, 'bin/tnatsd.cjs');
  const checked = spawnSync(process.execPath, [program, '-t', '-c', `${node.storeDir}.test.conf`]);
  assert.equal(checked.status, 0, checked.stderr.toString());
  assert.throws(() => foldStore(node.storeDir, 'jetstream { key: two }'), /with a different key/);
  assert.deepEqual(contentOf(node), before);
  foldStore(node.storeDir, 'jetstream { key: two, prev_key: one }');
  await restart(node, 'nats-server', 'key: two');
  await stream.check(cluster.client());
});
