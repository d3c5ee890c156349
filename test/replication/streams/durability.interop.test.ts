/** `durability: replicated` on real processes, beside nats-server and an earlier release. */
import assert from 'node:assert/strict';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { dismissLossesSubject } from '../../../src/jetstream/recovery/recovery-protocol.ts';
import { buildRelease, hasHistory } from '../../earlier-release.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';
import { create, lead, messagesOf, sameEverywhere } from '../steps/stream-works.ts';

const isLinux = process.platform === 'linux';

const page = (node: ProcessJsNode, path: string) =>
  fetch(`http://127.0.0.1:${node.ports.http}${path}`).then((answer) => answer.text());

function setOption(node: ProcessJsNode, isOn: boolean): void {
  const without = node.config.replace('durability: replicated\n', '');
  node.config = isOn ? without.replace(/^jetstream \{\n/m, '$&durability: replicated\n') : without;
}

function earlyFilesOf({ storeDir }: ProcessJsNode): string[] {
  const folder = join(storeDir, 'jetstream/SYS');
  return readdirSync(folder).flatMap((name) =>
    name.startsWith('early.') ? join(folder, name) : [],
  );
}

/** Publishes one message after the other, until it is told to stop or a server does not respond. */
function keepPublishing(cluster: ProcessJsCluster, node: ProcessJsNode, acknowledged: string[]) {
  const client = cluster.client(node);
  const before = acknowledged.length;
  let isStopped = false;
  const done = (async () => {
    while (!isStopped) {
      const payload = `at ${performance.now()}`;
      const response = await client.ask('S.x', payload).catch(() => undefined);
      if (response?.seq === undefined) return;
      acknowledged.push(`${response.seq} ${payload}`);
    }
  })();
  return {
    after: (count: number) =>
      cluster.until(`${count} messages`, () => acknowledged.length >= before + count),
    stop(): Promise<void> {
      isStopped = true;
      return done;
    },
  };
}

async function assertKept(cluster: ProcessJsCluster, acknowledged: string[]): Promise<void> {
  const leader = await cluster.leaderOf('S');
  const stored = (await messagesOf(cluster.client(leader), 'S')).map(
    ({ seq, data }) => `${seq} ${Buffer.from(data, 'base64')}`,
  );
  assert.deepEqual(
    acknowledged.filter((one) => !stored.includes(one)),
    [],
  );
}

test('nothing is lost when all processes are killed, and two servers lose what they had not synced', {
  skip: !isLinux,
}, async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['tnatsd', 'tnatsd', 'tnatsd'], {
    jetstream: 'durability: replicated',
  });
  await create(cluster.client(), 'S');
  const acknowledged: string[] = [];
  for (const unpowered of [0, 2]) {
    const leader = await cluster.leaderOf('S');
    assert.equal(
      JSON.parse(await page(leader, '/varz')).jetstream.durability.replicated,
      'written by all',
    );
    assert.match(await page(leader, '/metrics'), /^jetstream_sync_fallbacks_total\S* \d+$/m);
    assert.ok(leader.log.some((line) => line.includes('durability is "replicated"')));
    const publisher = keepPublishing(cluster, leader, acknowledged);
    await publisher.after(200);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    await publisher.stop();
    // These files are all that a server has written without a sync.
    for (const node of cluster.nodes.slice(0, unpowered)) {
      assert.equal(earlyFilesOf(node).length, 2);
      for (const path of earlyFilesOf(node)) rmSync(path);
    }
    await cluster.startAll();
    await assertKept(cluster, acknowledged);
  }
  const doubted = cluster.nodes
    .slice(0, 2)
    .map(({ log }) => log.some((line) => line.includes('had not synced yet')));
  assert.deepEqual(doubted, [true, true]);

  const hasFinding = async () =>
    (await Promise.all(cluster.nodes.map((node) => page(node, '/findings')))).some((text) =>
      text.includes('possible_loss'),
    );
  await cluster.until('the finding after two have lost power', hasFinding);
  await cluster
    .client(undefined, 'SYS')
    .requestMany(dismissLossesSubject, '', (_, count) => count === 3);
  await cluster.until('the end of the finding', async () => !(await hasFinding()));
  const publisher = keepPublishing(cluster, await cluster.leaderOf('S'), acknowledged);
  await publisher.after(200);
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  await publisher.stop();
  for (const path of cluster.nodes.flatMap(earlyFilesOf)) rmSync(path);
  await cluster.startAll();
  await cluster.until('the finding after all have lost power', hasFinding);
});

test('the option is switched under load beside nats-server and the previous release', {
  skip: !isLinux || !hasHistory,
}, async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'nats-server']);
  const [ours, older, theirs] = cluster.nodes as [ProcessJsNode, ProcessJsNode, ProcessJsNode];
  older.under = buildRelease();
  await cluster.startAll();
  await cluster.ready();
  await create(cluster.client(), 'S');
  const acknowledged: string[] = [];
  for (const leader of [older, theirs, ours]) {
    await lead(cluster, 'S', leader);
    const publisher = keepPublishing(cluster, leader, acknowledged);
    for (const [i, isOn] of [true, false, true].entries()) {
      setOption(ours, isOn);
      await ours.reload();
      await publisher.after(30 * (i + 1));
    }
    await publisher.stop();
  }
  await assertKept(cluster, acknowledged);
  await sameEverywhere(cluster, 'S');
});
