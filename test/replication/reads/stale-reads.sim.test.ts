/** What a replica or mirror serves while it is cut off or behind, and what its server says to a load balancer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { staleAfterMs } from '../../../src/jetstream/context/freshness.ts';
import { buildHealthz, healthzOptions } from '../../../src/monitor/healthz.ts';
import { Query } from '../../../src/monitor/query.ts';
import type { JsClient } from '../harness/js-client.ts';
import { raftGroupOf } from '../harness/replica-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { addStream } from '../steps/meta-steps.ts';
import { OrderedReader } from './ordered-reader.ts';

const staleAllowed = { metadata: { 'tnatsd.read_consistency': 'stale' } };
const streamOn = (node: SimJsNode, name = 'S') => node.jetstream!.account('A')!.streams.get(name);

const probe = ({ program }: SimJsNode, query = 'js-server-only=true'): string =>
  buildHealthz(program!['context'], healthzOptions(new Query(query))).error ?? 'ok';

/** The distinct results of many direct gets, because any member of the queue group may be chosen. A failure is `none`. */
async function gets(client: JsClient): Promise<string[]> {
  const get = async (): Promise<string> => {
    const response = await client.request('$JS.API.DIRECT.GET.S.S', '', { timeoutMs: 200 });
    return String(response?.payload ?? '') || 'none';
  };
  return [...new Set(await Promise.all(Array.from({ length: 30 }, get)))].sort();
}

/** The group of S has the value `old`, and sleeps. */
async function start(config: object = {}, servers = 3) {
  const cluster = await SimJsCluster.start({ servers, cluster: 'pool_size: 1' });
  await addStream(cluster.client(), 'S', { allow_direct: true, ...config });
  await cluster.client().store('S', 'old');
  await cluster.sleep(5000);
  const leader = await cluster.leaderOf('S');
  const followers = cluster.others(leader).filter((node) => streamOn(node) !== undefined);
  return { cluster, leader, followers };
}

for (const role of ['follower', 'leader']) {
  test(`a ${role} that is cut off serves no gets and is not ready, until it is back`, async () => {
    const { cluster, leader, followers } = await start();
    const lone = role === 'leader' ? leader : followers[0]!;
    const near = await cluster.connect(lone);
    cluster.partition(lone);
    await cluster.sleep(staleAfterMs - 2000);
    assert.ok((await gets(near)).includes('old'));
    assert.equal(probe(lone), 'ok');
    await cluster.sleep(2000);
    assert.equal(streamOn(lone)!.leads, role === 'leader');
    const ofLeader = near.tryApi('STREAM.MSG.GET.S', { last_by_subj: 'S' });
    assert.deepEqual(await gets(near), ['none']);
    assert.equal((await ofLeader)?.message, undefined);
    assert.match(probe(lone), /cut off from its cluster.*only 1 of 3 servers/);
    assert.equal(probe(lone, 'js-enabled-only=true'), 'ok');
    assert.deepEqual(
      cluster.others(lone).map((node) => probe(node)),
      ['ok', 'ok'],
    );
    await cluster.leaderOf('S');
    await cluster.client().store('S', 'new');
    await cluster.sleep(20_000);
    assert.deepEqual(await gets(near), ['none']);

    cluster.heal();
    for (let n = 0; n < 50; n++) {
      assert.ok(!(await gets(near)).includes('old'));
      await cluster.sleep(100);
    }
    assert.equal(probe(lone), 'ok');
    assert.ok(streamOn(lone)!.directGet.isStarted);
    assert.deepEqual(await gets(near), ['new']);
  });
}

for (const mode of ['push', 'pull'] as const) {
  test(`a server that is cut off sends away the client of a ${mode} reader, once, and no other client`, async () => {
    const { cluster, followers } = await start();
    const [lone, other] = followers as [SimJsNode, SimJsNode];
    await addStream(cluster.client(), 'OLD', staleAllowed);
    const read = (id: string, stream = 'S') =>
      OrderedReader.start(cluster, lone, { stream, id, mode });
    const [moving, staying, stale] = [await read('a'), await read('b'), await read('c', 'OLD')];
    const plain = await cluster.connect(lone);
    await cluster.sleep(1000);
    cluster.partition(lone);
    await cluster.sleep(staleAfterMs - 2000);
    assert.ok(moving.isConnected);
    await cluster.leaderOf('S');
    await cluster.client(other).store('S', 'new');
    await cluster.sleep(3000);
    assert.deepEqual([moving.isConnected, stale.isConnected, plain.isClosed], [false, true, false]);

    await moving.reconnect(other);
    void staying.reconnect(lone);
    await cluster.sleep(2000);
    assert.deepEqual(moving.sequences, [1, 2]);
    await cluster.sleep(30_000);
    assert.ok(staying.isConnected);
  });
}

test('a stream that allows stale reads is served without its group', async () => {
  const { cluster, followers } = await start(staleAllowed);
  const near = await cluster.connect(followers[0]);
  cluster.partition(followers[0]!);
  cluster.cut(followers[0]!);
  await cluster.sleep(60_000);
  assert.deepEqual(await gets(near), ['old']);
});

test('sleep, a handover and an ordinary election interrupt neither gets nor readiness', async () => {
  const { cluster, leader, followers } = await start();
  const assertServed = async (nodes: readonly SimJsNode[], seconds: number): Promise<void> => {
    const clients = nodes.map((node) => cluster.client(node));
    for (let n = 0; n < 2 * seconds; n++) {
      for (const client of clients) assert.ok((await gets(client)).includes('old'));
      for (const node of nodes)
        assert.deepEqual([probe(node), streamOn(node)!.directGet.isStarted], ['ok', true]);
      await cluster.sleep(400);
    }
  };
  await cluster.sleep(60_000);
  assert.ok(raftGroupOf(streamOn(leader)!).core.isAsleep);
  await cluster.client().api('STREAM.LEADER.STEPDOWN.S');
  await assertServed([leader, ...followers], 2);
  await cluster.sleep(60_000);
  const next = await cluster.leaderOf('S');
  cluster.partition(next);
  await assertServed(cluster.others(next), 12);
});

test('a follower that only misses its leader leaves the gets to the others, and stays ready', async () => {
  const { cluster, leader, followers } = await start();
  const [lone, other] = followers as [SimJsNode, SimJsNode];
  cluster.platform.network.partition(lone.address, leader.address);
  cluster.cut(lone, [leader]);
  await cluster.client(other).store('S', 'new');
  await cluster.sleep(20_000);
  assert.deepEqual(await gets(cluster.client(lone)), ['new']);
  assert.deepEqual(
    cluster.nodes.map((node) => probe(node)),
    ['ok', 'ok', 'ok'],
  );
});

test('a replica without its majority starts no watcher, but its server stays ready', async () => {
  const { cluster, leader, followers } = await start({}, 5);
  const lone = followers[0]!;
  for (const node of [leader, followers[1]!]) await node.stop();
  await cluster.sleep(40_000);
  assert.equal(probe(lone), 'ok');
  const client = await cluster.connect(lone);
  const delivered = client.collect('watch');
  const config = { name: 'W', deliver_subject: 'watch', num_replicas: 1, mem_storage: true };
  const request = { stream_name: 'S', config };
  const response = await client.tryApi('CONSUMER.CREATE.S.W', request, { timeoutMs: 15_000 });
  await cluster.sleep(10_000);
  assert.deepEqual([response?.error?.err_code, delivered.length], [10008, 0]);
  await leader.start();
  await cluster.leaderOf('S');
  await cluster.sleep(5000);
  await client.api('CONSUMER.CREATE.S.W', request);
  await cluster.until('the value', () => delivered.length === 1);
});

test('a server is ready while it waits for the others to start', async () => {
  const cluster = new SimJsCluster();
  const first = cluster.nodes[0]!;
  const startAlone = async (): Promise<void> => {
    await first.start();
    await cluster.sleep(30_000);
    assert.equal(probe(first), 'ok');
  };
  await startAlone();
  await Promise.all(cluster.others(first).map((node) => node.start()));
  await cluster.ready();
  for (const node of cluster.nodes) await node.kill();
  await startAlone();
});

for (const [replicas, config, served] of [
  [1, {}, 'none'],
  [3, {}, 'none'],
  [1, staleAllowed, 'old'],
] as const) {
  test(`a mirror with ${replicas} replicas that has lost its origin serves ${served} in its name`, async () => {
    const own = (index: number): string => `server_tags: [${index === 0 ? 'origin' : 'mirror'}]`;
    const cluster = await SimJsCluster.start({ servers: 4, cluster: 'pool_size: 1', own });
    const origin = cluster.nodes[0]!;
    const client = cluster.client(cluster.nodes[1]);
    const on = (tag: string) => ({ allow_direct: true, placement: { tags: [tag] } });
    await addStream(client, 'S', { ...on('origin'), num_replicas: 1 });
    await client.store('S', 'old');
    const mirror = { mirror: { name: 'S' }, mirror_direct: true, num_replicas: replicas };
    await addStream(client, 'M', { ...on('mirror'), ...mirror, ...config });
    await cluster.sleep(30_000);
    await origin.stop();
    await cluster.sleep(5000);
    assert.deepEqual(await gets(client), ['old']);
    await cluster.sleep(staleAfterMs);
    assert.deepEqual(await gets(client), [served]);
    await origin.start();
    const leader = await cluster.leaderOf('M');
    await cluster.until('the mirror', () => streamOn(leader, 'M')!.directGet.requests.length === 4);
  });
}
