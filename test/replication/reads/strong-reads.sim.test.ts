import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readsWaitingMax } from '../../../src/jetstream/replication/stream/read-barrier.ts';
import { RaftCore } from '../../../src/raft/raft-core.ts';
import { Patches } from '../../sim/replication/patches.ts';
import type { JsClient } from '../harness/js-client.ts';
import { raftGroupOf } from '../harness/replica-of.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { Jobs, onOneAndThree } from '../steps/jobs.ts';

const withReads = (value: string) => ({
  subjects: ['jobs.>'],
  allow_direct: true,
  metadata: { 'tnatsd.read_consistency': value },
});
const direct = '$JS.API.DIRECT.GET.JOBS';
const streamOn = (node: SimJsNode) => node.jetstream!.account('A')!.streams.get('JOBS')!;

/** What each way of reading says of `jobs.k`, at the same time: the value, a status, or an error code. */
async function readAll(client: JsClient): Promise<string[]> {
  const get = async (subject: string, body: object | string): Promise<string> => {
    const response = await client.request(subject, body);
    return /^NATS\/1.0 (\d+)/.exec(response?.header ?? '')?.[1] ?? String(response?.payload);
  };
  const ofApi = async (): Promise<string> => {
    const response = await client.tryApi('STREAM.MSG.GET.JOBS', { last_by_subj: 'jobs.k' });
    return response?.message ? atob(response.message.data) : String(response?.error?.err_code);
  };
  return Promise.all([
    get(`${direct}.jobs.k`, ''),
    get(direct, { last_by_subj: 'jobs.k' }),
    get(direct, { multi_last: ['jobs.k'] }),
    ofApi(),
  ]);
}

const all = (text: string): string[] => [text, text, text, text];

test('every way of reading sees the last write, through every server, and writes nothing', (t) =>
  onOneAndThree(
    t,
    async ({ cluster, client, replicas }) => {
      await cluster.sleep(5000);
      for (const node of cluster.nodes) {
        await client.store('jobs.k', node.name);
        assert.deepEqual(await readAll(cluster.client(node)), all(node.name));
      }
      const leader = streamOn(cluster.nodes.find((node) => streamOn(node).leads)!);
      assert.deepEqual(leader.strongReads.counts, { passed: 4 * replicas, refused: 0, waiting: 0 });
      if (replicas === 1) return;
      const { lastIndex } = raftGroupOf(leader).core;
      await readAll(client);
      assert.equal(raftGroupOf(leader).core.lastIndex, lastIndex);
    },
    withReads('strong'),
  ));

test('a leader that is cut off answers with an old value only without the key', async () => {
  for (const value of ['default', 'strong']) {
    const jobs = await Jobs.start(3, withReads(value));
    const { cluster } = jobs;
    await jobs.client.store('jobs.k', 'old');
    const leader = await cluster.leaderOf('JOBS');
    const near = await cluster.connect(leader);
    cluster.partition(leader);
    await cluster.until('another leader', () =>
      cluster.others(leader).some((node) => streamOn(node).leads),
    );
    await cluster.client().store('jobs.k', 'new');
    assert.ok(streamOn(leader).leads);
    const update = near.ask('jobs.k', 'next', {
      headers: { 'Nats-Expected-Last-Subject-Sequence': 2 },
    });
    const read = await readAll(near);
    assert.deepEqual(read, value === 'strong' ? ['503', '503', '503', '10008'] : all('old'));
    assert.equal((await update).error.err_code, value === 'strong' ? 10008 : 10071);
  }
});

test('followers stop answering when the key is set, and answer again after "default"', async () => {
  const jobs = await Jobs.start(3, withReads('default'));
  const { cluster } = jobs;
  await jobs.client.store('jobs.k', 'v');
  await cluster.sleep(5000);
  const [follower] = cluster.others(await cluster.leaderOf('JOBS'));
  const client = await cluster.connect(follower);
  for (const [value, expected] of [
    ['strong', false],
    ['default', true],
  ] as const) {
    await jobs.stream('JOBS', withReads(value), 'UPDATE');
    await cluster.sleep(100);
    cluster.partition(follower!);
    // Any member of the queue group may be chosen.
    const responses = await Promise.all(
      Array.from({ length: 30 }, () => client.request(`${direct}.jobs.k`, '', { timeoutMs: 500 })),
    );
    assert.equal(
      responses.some((response) => response !== undefined),
      expected,
    );
    cluster.heal();
    await cluster.sleep(1000);
  }
});

test('a late response to an earlier heartbeat does not count for a read', async (t) => {
  const jobs = await Jobs.start(3, withReads('strong'));
  const { cluster } = jobs;
  await jobs.client.store('jobs.k', 'v');
  const leader = await cluster.leaderOf('JOBS');
  const client = await cluster.connect(leader);
  const patches = new Patches();
  t.after(() => patches.undo());
  const group = raftGroupOf(streamOn(leader));
  const late: (() => void)[] = [];
  patches.around(RaftCore, 'receive', (core, receive) =>
    core === group.core ? late.push(receive) : receive(),
  );
  const read = async (): Promise<string | undefined> =>
    (await client.request(`${direct}.jobs.k`))?.header.slice(9, 24);
  assert.equal(await read(), '503 No Majority');
  assert.ok(late.length >= 4);
  cluster.partition(leader);
  const second = read();
  await cluster.sleep(500);
  for (const receive of late) group.act(() => receive());
  assert.equal(await second, '503 No Majority');
});

test('reads share rounds; too many, and those of a leader that steps down, are refused at once', async (t) => {
  const jobs = await Jobs.start(3, withReads('strong'));
  const { cluster } = jobs;
  await jobs.client.store('jobs.k', 'v');
  const leader = await cluster.leaderOf('JOBS');
  const client = await cluster.connect(leader);
  const patches = new Patches();
  t.after(() => patches.undo());
  let rounds = 0;
  patches.around(RaftCore, 'beginRound', (_, begin) => {
    rounds++;
    return begin();
  });
  const responses = client.collect('r');
  const read = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) client.publish(`${direct}.jobs.k`, '', {}, 'r');
    await cluster.sleep(400);
  };
  await read(100);
  assert.equal(responses.splice(0).length, 100);
  assert.ok(rounds <= 5, `${rounds} rounds`);
  cluster.partition(leader);
  await read(readsWaitingMax + 5);
  assert.equal(responses.length, 5);
  void raftGroupOf(streamOn(leader)).stepDown();
  // A leader needs over a second to tell silent servers from slow ones. The reads would end by themselves only after two.
  await cluster.sleep(1100);
  assert.equal(
    responses.filter(({ header }) => header.includes(' 503 ')).length,
    readsWaitingMax + 5,
  );
});
