/** A cluster of an earlier release, which is built from the history, is upgraded server by server, beside nats-server too. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { test } from 'node:test';
import {
  buildRelease,
  hasHistory,
  previousRelease,
  releaseWithoutChecksums,
  releaseWithoutWitnesses,
} from '../../earlier-release.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';
import { underLoad } from '../steps/peers-world.ts';
import { create, lead, sameEverywhere, update } from '../steps/stream-works.ts';

async function untilHealthy(cluster: ProcessJsCluster): Promise<void> {
  for (const node of cluster.nodes)
    await cluster.until(`${node.name} is healthy`, async () => !(await node.healthError()));
}

/** Older releases than the previous one never run beside this version. */
async function restartAll(
  cluster: ProcessJsCluster,
  end: 'kill' | 'stop',
  under: string[],
): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node[end]()));
  for (const node of cluster.nodes) node.under = under;
  await cluster.startAll();
  await untilHealthy(cluster);
}

const alarms = ({ nodes }: ProcessJsCluster): string[] =>
  nodes.flatMap(({ log }) =>
    log.filter((line) =>
      /differs|assertion|stops to apply|has stopped applying|panic|unknown.*entry/i.test(line),
    ),
  );

/** Under each leader: another limit, a message that expires, a delivery. Resolves with how many messages stay. */
async function workUnder(
  cluster: ProcessJsCluster,
  node: ProcessJsNode,
  stored: number,
): Promise<number> {
  const client = await lead(cluster, 'S', node);
  await update(client, { max_msgs: stored + 10 });
  await untilHealthy(cluster);
  await client.store('S.brief', '', { headers: { 'Nats-TTL': '1s' } });
  await client.store('S.kept');
  await client.tryApi('CONSUMER.LEADER.STEPDOWN.S.C', { placement: { preferred: node.name } });
  await cluster.leaderOf('S', 'C');
  const [message] = await cluster.until('a delivery', async () => {
    const fetched = await client.fetch('S', 'C');
    return fetched.length > 0 && fetched;
  });
  assert.ok(await client.ack(message!));
  return stored + 1;
}

async function prepare(cluster: ProcessJsCluster): Promise<void> {
  await cluster.startAll();
  await cluster.ready();
  const client = cluster.client();
  await create(client, 'S', { allow_msg_ttl: true });
  const config = { durable_name: 'C', ack_policy: 'explicit', filter_subject: 'S.kept' };
  await client.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
}

async function assertEqual(cluster: ProcessJsCluster, stored: number): Promise<void> {
  await cluster.sleep(3000);
  assert.equal((await sameEverywhere(cluster, 'S')).length, stored);
  assert.deepEqual(alarms(cluster), []);
}

test(`a cluster of ${previousRelease} is upgraded server by server, whoever leads meanwhile`, {
  skip: !hasHistory,
}, async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd']);
  const asRelease = buildRelease();
  for (const node of cluster.nodes) node.under = asRelease;
  await prepare(cluster);
  await cluster.client().api('STREAM.CREATE.LOAD', { name: 'LOAD', num_replicas: 3 });
  let stored = await workUnder(cluster, cluster.nodes[0]!, 0);
  for (const [i, node] of cluster.nodes.entries()) {
    await lead(cluster, 'LOAD', node);
    const checkLoad = underLoad(cluster, 'LOAD', 10, cluster.others(node)[0]);
    await cluster.sleep(300);
    await (i === 1 ? node.kill() : node.stop());
    node.under = [];
    await node.start();
    await untilHealthy(cluster);
    await cluster.leaderOf('LOAD');
    await checkLoad();
    for (const leader of cluster.nodes) stored = await workUnder(cluster, leader, stored);
  }
  await assertEqual(cluster, stored);
});

test(`the stores of ${releaseWithoutWitnesses} get the files that witness damage, and can go back`, {
  skip: !hasHistory,
}, async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd']);
  const asRelease = buildRelease(releaseWithoutWitnesses);
  const witnessesOf = ({ storeDir }: ProcessJsNode): string[] => {
    const names = readdirSync(storeDir, { recursive: true }).map((path) => basename(`${path}`));
    return ['journal.tnatsd', 'members.tnatsd', 'promises.tnatsd'].filter((name) =>
      names.includes(name),
    );
  };
  const first = cluster.nodes[0]!;
  for (const node of cluster.nodes) node.under = asRelease;
  await prepare(cluster);
  let stored = await workUnder(cluster, first, 0);
  assert.deepEqual(witnessesOf(first), []);

  await restartAll(cluster, 'kill', []);
  stored = await workUnder(cluster, first, stored);
  // The ledger of promises follows the groups by a second or so.
  await cluster.until('all three files', () => witnessesOf(first).length === 3);

  // The older version does not update these files, and that must not look like damage afterwards.
  await restartAll(cluster, 'stop', asRelease);
  stored = await workUnder(cluster, first, stored);
  await restartAll(cluster, 'kill', []);
  await assertEqual(cluster, await workUnder(cluster, first, stored));
  const log = cluster.nodes.flatMap((node) => node.log);
  assert.deepEqual(
    log.filter((line) => /damage|in doubt|quarantine/i.test(line)),
    [],
  );
});

test(`the small files of ${releaseWithoutChecksums} get checksums, and that version reads them`, {
  skip: !hasHistory,
}, async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd']);
  const asRelease = buildRelease(releaseWithoutChecksums);
  const [first, , last] = cluster.nodes as [ProcessJsNode, ProcessJsNode, ProcessJsNode];
  const haveChecksums = (): boolean[] =>
    ['owner.tnatsd', 'config.tnatsd'].map((name) =>
      readFileSync(`${last.storeDir}/jetstream/A/streams/S/${name}`).includes('"checksum"'),
    );
  // A server that has lost its disk writes its marks and its sources.
  const refill = async (): Promise<void> => {
    await last.wipe();
    await last.start();
    await untilHealthy(cluster);
  };
  for (const node of cluster.nodes) node.under = asRelease;
  await prepare(cluster);
  await refill();
  let stored = await workUnder(cluster, first, 0);

  await cluster.until('files without checksums', () =>
    existsSync(`${last.storeDir}/jetstream/A/streams/S/config.tnatsd`),
  );
  assert.deepEqual(haveChecksums(), [false, false]);
  await restartAll(cluster, 'kill', []);
  stored = await workUnder(cluster, last, stored);
  await refill();
  stored = await workUnder(cluster, first, stored);
  await last.stop();
  assert.deepEqual(haveChecksums(), [true, true]);
  await last.start();
  await untilHealthy(cluster);

  await restartAll(cluster, 'stop', asRelease);
  stored = await workUnder(cluster, last, stored);
  await restartAll(cluster, 'kill', []);
  await assertEqual(cluster, await workUnder(cluster, last, stored));
  const log = cluster.nodes.flatMap((node) => node.log);
  assert.deepEqual(
    log.filter((line) => /damage|in doubt|quarantine|has lost/i.test(line)),
    [],
  );
});

test('nats-server passes over the entries of tnatsd, and takes its snapshots', async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'nats-server']);
  const [ours, , theirs] = cluster.nodes as [ProcessJsNode, ProcessJsNode, ProcessJsNode];
  await prepare(cluster);
  let stored = await workUnder(cluster, ours, 0);
  const metrics = () =>
    fetch(`http://127.0.0.1:${ours.ports.http}/metrics`).then((answer) => answer.text());
  await cluster.until('a check', async () =>
    /^jetstream_replica_checks_total\S* [1-9]/m.test(await metrics()),
  );
  assert.match(await metrics(), /^jetstream_stream_replica_differs\S* 0$/m);
  for (const leader of cluster.nodes) stored = await workUnder(cluster, leader, stored);
  await theirs.wipe();
  for (const node of cluster.others(theirs)) {
    await node.stop();
    await node.start();
  }
  await theirs.start();
  await untilHealthy(cluster);
  await assertEqual(cluster, await workUnder(cluster, theirs, stored));
});

test('under a nats-server a replica that has hung takes a raised limit before the messages behind it', async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['nats-server', 'nats-server', 'tnatsd']);
  const [theirs, , ours] = cluster.nodes as [ProcessJsNode, ProcessJsNode, ProcessJsNode];
  await create(cluster.client(), 'S', { max_msgs: 10 });
  if ((await cluster.metaLeader()) === ours)
    await cluster.client(theirs, 'SYS').api('META.LEADER.STEPDOWN');
  await cluster.metaLeader();
  const client = await lead(cluster, 'S', theirs);
  ours.pause();
  await update(client, { max_msgs: 1000 });
  await cluster.sleep(500);
  for (let i = 0; i < 100; i++) await client.store('S.x');
  ours.resume();
  assert.equal((await (await lead(cluster, 'S', ours)).api('STREAM.INFO.S')).state.messages, 100);
});
