/** A restored stream exists with all its messages and consumers, or it does not exist, whichever server fails at whichever step. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { isBeingRestored } from '../../../src/jetstream/meta/group/assignment.ts';
import { StreamReplica } from '../../../src/jetstream/replication/stream/stream-replica.ts';
import type { JsClient, Json } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import {
  addConsumer,
  addStream,
  type Backup,
  backUp,
  codeOf,
  restore,
} from '../steps/meta-steps.ts';

async function backupIn(cluster: SimJsCluster, config = {}, consumer = {}): Promise<Backup> {
  const client = cluster.client();
  await addStream(client, 'S', config);
  for (const name of ['C', 'D']) await addConsumer(client, 'S', name, consumer);
  for (let count = 0; count < 5; count++) await client.store('S', 'text');
  for (const name of ['C', 'D']) await client.ack((await client.fetch('S', name))[0]!);
  const backup = await backUp(cluster, client, 'S');
  await client.api('STREAM.DELETE.S');
  await cluster.sleep(500);
  return backup;
}

/** Like the CLI, it repeats nothing. Resolves with the last response, or with undefined. */
async function send(client: JsClient, { config, state, chunks }: Backup): Promise<Json> {
  const subject = (await client.tryApi('STREAM.RESTORE.S', { config, state }))?.deliver_subject;
  let response: Json;
  for (const chunk of subject ? chunks : [])
    response = await client.ask(subject, chunk, { timeoutMs: chunk.length > 0 ? 2000 : 90_000 });
  return response;
}

const exists = async (cluster: SimJsCluster): Promise<boolean> =>
  (await cluster.client().api('STREAM.NAMES')).total > 0;

async function assertWhole(cluster: SimJsCluster, when = ''): Promise<void> {
  const client = cluster.client();
  const isClustered = cluster.nodes.length > 1;
  if (isClustered) await cluster.leaderOf('S');
  const { state } = await client.api('STREAM.INFO.S');
  assert.deepEqual([when, state.messages, state.consumer_count], [when, 5, 2]);
  for (const name of ['C', 'D']) {
    if (isClustered) await cluster.leaderOf('S', name);
    const { ack_floor, num_pending } = await client.api(`CONSUMER.INFO.S.${name}`);
    assert.deepEqual([when, ack_floor.stream_seq, num_pending], [when, 1, 4]);
  }
}

const metaOf = (node: SimJsNode) => clusterOf(node.jetstream)!.meta;
const accountOn = (node: SimJsNode) => node.jetstream!.account('A')!;
const isSettled = (node: SimJsNode): boolean =>
  metaOf(node).state === 'current' &&
  accountOn(node).restores.size === 0 &&
  !isBeingRestored(metaOf(node).applied.stream('A', 'S'));
const receiverIn = (cluster: SimJsCluster): Promise<SimJsNode> =>
  cluster.until(
    'a receiver',
    () => cluster.running.find((node) => accountOn(node).restores.size > 0),
    5000,
    1,
  );

/** Each is true on the receiver from that step on. */
const steps: Record<string, (node: SimJsNode) => unknown> = {
  assigned: () => true,
  receiving: (node) => accountOn(node).restoring.has('S') || accountOn(node).streams.has('S'),
  received: (node) => accountOn(node).streams.has('S'),
  leading: (node) => accountOn(node).streams.get('S')?.leads,
  'consumers assigned': (node) => metaOf(node).applied.consumerCount('A', 'S') > 0,
  finished: (node) => accountOn(node).restores.size === 0,
};

const victims: Record<string, (cluster: SimJsCluster, receiver: SimJsNode) => SimJsNode[]> = {
  'the receiver': (_, receiver) => [receiver],
  'the meta leader': ({ nodes }) => nodes.filter((node) => metaOf(node).leads),
  'a follower': (cluster, receiver) => cluster.others(receiver).slice(-1),
  'all servers': ({ nodes }) => nodes,
};

for (const [victim, fault, config] of [
  ['the receiver', 'kill', {}],
  ['the receiver', 'kill', { num_replicas: 1 }],
  ['the receiver', 'kill', { storage: 'memory' }],
  ['the receiver', 'wipe', {}],
  ['the meta leader', 'kill', {}],
  ['a follower', 'kill', {}],
  ['all servers', 'powerCut', {}],
  ['all servers', 'powerCut', { num_replicas: 1 }],
  ['all servers', 'stop', {}],
] as const) {
  test(`a restore is all or nothing: ${fault} of ${victim}, ${JSON.stringify(config)}`, async () => {
    const cluster = await SimJsCluster.start();
    const backup = await backupIn(cluster, config);
    for (const [step, isReached] of Object.entries(steps)) {
      let response: Json;
      void send(cluster.client(), backup).then((last) => (response = last));
      const receiver = await receiverIn(cluster);
      await cluster.until(step, () => isReached(receiver), 5000, 0.25);
      await Promise.all(victims[victim]!(cluster, receiver).map(async (node) => node[fault]()));
      await cluster.startAll();
      await cluster.until('the end of the restore', () => cluster.nodes.every(isSettled));
      if (!(await exists(cluster))) {
        assert.ok(response?.state === undefined && step !== 'finished', step);
        await restore(cluster, cluster.client(), backup);
      }
      await assertWhole(cluster, step);
      await cluster.client().api('STREAM.DELETE.S');
      await cluster.sleep(500);
    }
  });
}

for (const jetstream of ['', 'sync_interval: 2m']) {
  test(`a single server loses power at each moment of a restore: {${jetstream}}`, async () => {
    const backup = await backupIn(await SimJsCluster.alone(), { num_replicas: 1 });
    for (let afterMs = 0, confirmed = 0; confirmed < 5; afterMs += 2) {
      const cluster = await SimJsCluster.alone({ jetstream, seed: afterMs + 1 });
      assert.ok(afterMs < 300, 'the restore is never confirmed');
      const sent = send(cluster.client(), backup);
      await cluster.sleep(afterMs);
      cluster.node('n1').powerCut();
      await cluster.startAll();
      if ((await sent)?.state !== undefined) confirmed++;
      else if (!(await exists(cluster))) await restore(cluster, cluster.client(), backup);
      await assertWhole(cluster, `${afterMs} ms`);
    }
  });
}

test('the receiver is lost for good, before and right after its response', async () => {
  for (const step of ['received', 'finished']) {
    const cluster = await SimJsCluster.start();
    const backup = await backupIn(cluster);
    void send(cluster.client(), backup);
    const receiver = await receiverIn(cluster);
    await cluster.until(step, () => steps[step]!(receiver), 5000, 0.25);
    await receiver.kill();
    await cluster.sleep(30_000);
    if (step === 'finished') await assertWhole(cluster);
    else for (const node of cluster.running) assert.equal(accountOn(node).streams.size, 0);
  }
});

test('a stream that cannot be copied serves nobody, and its restore fails', async () => {
  const cluster = await SimJsCluster.start();
  const backup = await backupIn(cluster);
  const client = cluster.client();
  const sent = send(client, backup);
  const receiver = await receiverIn(cluster);
  await cluster.until('the messages', () => steps.received!(receiver), 5000, 0.25);
  for (const node of cluster.others(receiver))
    await cluster.time.drive(accountOn(node).streams.get('S')!.stop(false));
  await cluster.sleep(1000);
  assert.equal(await client.ask('S', 'too early'), undefined);
  assert.equal(await exists(cluster), false);
  assert.equal(await codeOf(client, 'STREAM.INFO.S'), 10059);
  assert.equal(await codeOf(client, 'STREAM.UPDATE.S', backup.config), 10059);
  assert.equal(await codeOf(client, 'STREAM.CREATE.S', backup.config), 10058);
  assert.match((await sent).error.description, /majority of the replicas/);
  await cluster.until('the removal', () => accountOn(receiver).streams.size === 0);
});

test('a replica that missed the restore gets the positions of the consumers', async () => {
  for (const seed of [1, 2]) {
    const cluster = await SimJsCluster.start({ seed });
    const backup = await backupIn(cluster);
    const leader = await cluster.metaLeader();
    const sent = send(cluster.client(leader), backup);
    const [absent] = cluster.others(leader, await receiverIn(cluster));
    await absent!.kill();
    assert.equal((await sent).error, undefined);
    for (const node of cluster.running)
      await cluster.time.drive(metaOf(node).group.snapshots.take());
    await cluster.startAll();
    await cluster.sleep(10_000);
    for (const name of ['C', 'D']) {
      await cluster.leaderOf('S', name);
      const placement = { preferred: absent!.name };
      await cluster.client().api(`CONSUMER.LEADER.STEPDOWN.S.${name}`, { placement });
      assert.equal((await cluster.leaderOf('S', name)).name, absent!.name);
    }
    await assertWhole(cluster);
  }
});

for (const [retention, from, to] of [
  ['limits', 3, 1],
  ['interest', 1, 3],
] as const) {
  test(`consumers follow a stream that is restored with other replicas: ${retention}`, async () => {
    const cluster = await SimJsCluster.start();
    const backup = await backupIn(
      cluster,
      { retention, num_replicas: from },
      { num_replicas: from },
    );
    const client = cluster.client();
    const config = { ...backup.config, num_replicas: to };
    assert.equal((await restore(cluster, client, { ...backup, config })).error, undefined);
    assert.equal((await client.api('CONSUMER.INFO.S.C')).cluster.replicas?.length ?? 0, to - 1);
  });
}

/** What the receiver learns about a follower. `lag` is what the follower is still fetching from it. */
type Follower = (seconds: number) => { end?: number; lag?: number; isOffline?: boolean };

/** Begins a restore whose receiver sees both followers as `follower` says. */
async function restoreBeside(t: TestContext, follower: Follower, isForeign = false) {
  const cluster = await SimJsCluster.start();
  const sent = send(cluster.client(), await backupIn(cluster, { allow_direct: true }));
  const receiver = await receiverIn(cluster);
  const { infos, peers, self, js, delays } = clusterOf(receiver.jetstream)!;
  const beganMs = js.host.clock.monotonicMs();
  const seconds = (): number => (js.host.clock.monotonicMs() - beganMs) / 1000;
  const viewOf = (peer: string) => (peer === self ? { end: 5 } : follower(seconds()));
  t.mock.method(peers.table, 'isOnline', (peer: string) => viewOf(peer).isOffline !== true);
  t.mock.method(peers.table, 'isForeign', (peer: string) => isForeign && peer !== self);
  t.mock.method(StreamReplica.prototype, 'lagOf', (peer: string) => viewOf(peer).lag ?? 0);
  t.mock.method(infos, 'storeEnds', async (_: unknown, asked: readonly string[]) => {
    await delays.wait(1000);
    const answering = asked.filter((peer) => viewOf(peer).end !== undefined);
    return new Map(answering.map((peer) => [peer, { lastSequence: viewOf(peer).end! }]));
  });
  return { cluster, sent, seconds };
}

const slowly = (seconds: number): number => Math.min(5, Math.floor(seconds / 10));

// biome-ignore format: a table
const followers: [string, Follower, isForeign: boolean, seconds: number][] = [
  ['are offline for a moment', (s) => (s > 3 && s < 8 ? { isOffline: true } : { end: slowly(s) }), false, 50],
  ['are nats-servers that miss questions', (s) => (s > 3 && s < 9 ? {} : { end: slowly(s) }), true, 50],
  ['are nats-servers that miss the first question', (s) => (s < 2 ? {} : { end: slowly(s) }), true, 50],
  ['cannot say where they are, and still fetch', (s) => ({ lag: 5 - slowly(s) }), true, 50],
  ['cannot say where they are, and fetch nothing', () => ({}), true, 0],
];

for (const [name, follower, isForeign, expected] of followers) {
  test(`a restore ends when it is copied to followers that ${name}`, async (t) => {
    const { sent, seconds } = await restoreBeside(t, follower, isForeign);
    assert.equal((await sent).error, undefined);
    assert.ok(seconds() >= expected && seconds() < expected + 8, `${seconds()} s`);
  });
}

test('a nats-server that falls silent before it has copied the stream is no copy', async (t) => {
  const { sent } = await restoreBeside(t, (s) => (s < 3 ? { end: 1 } : {}), true);
  assert.match((await sent).error?.description ?? '', /majority of the replicas/);
});

test('no replica answers direct gets while the stream is being copied', async (t) => {
  const { cluster, sent } = await restoreBeside(t, (s) => ({ end: s < 15 ? 0 : 5 }));
  const get = () => cluster.client().request('$JS.API.DIRECT.GET.S', '{"seq":1}');
  await cluster.sleep(8000);
  assert.notEqual((await get())?.payload.toString(), 'text');
  await sent;
  assert.equal((await get())?.payload.toString(), 'text');
});

test('a receiver whose disk hangs does not keep the name', async () => {
  const cluster = await SimJsCluster.start();
  const backup = await backupIn(cluster);
  void send(cluster.client(), backup);
  const receiver = await receiverIn(cluster);
  await cluster.until('the first chunk', () => steps.receiving!(receiver), 5000, 0.25);
  const { disk } = receiver;
  const { schedule } = disk;
  const held: (() => void)[] = [];
  disk.schedule = (operation) => void held.push(operation);
  await cluster.sleep(60_000);
  for (const node of cluster.others(receiver)) assert.ok(!metaOf(node).applied.stream('A', 'S'));
  disk.schedule = schedule;
  for (const operation of held) schedule(operation);
  await cluster.sleep(10_000);
  await restore(cluster, cluster.client(), backup);
  await assertWhole(cluster);
});
