import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { uncommittedMax } from '../../../src/jetstream/replication/consumer/uncommitted-deliveries.ts';
import type { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import { raftGroupOf } from '../harness/replica-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { ConsumedStream, seconds, shown } from '../steps/consumed-stream.ts';
import { consumerStories } from './consumer-stories.ts';

async function begin(consumer: object = {}, stream: object = {}) {
  const cluster = await SimJsCluster.start();
  const s = await new ConsumedStream(cluster, 'S').create(consumer, stream);
  const leader = await s.leader();
  s.use(leader);
  return { cluster, s, leader, others: cluster.others(leader) };
}

const streamOn = (node: SimJsNode) => node.jetstream!.accounts.get('A')!.streams.get('S')!;

/** The group applies nothing on this server until the function returned is called. */
function stall(node: SimJsNode, consumer = ''): () => void {
  const member = consumer === '' ? streamOn(node) : streamOn(node).consumers.get(consumer)!;
  return pause(raftGroupOf(member));
}

function pause(group: RaftGroup): () => void {
  let resume = (): void => {};
  const resumed = new Promise<void>((resolve) => {
    resume = resolve;
  });
  void group.queue.pause(() => resumed);
  return resume;
}

test('replicated consumers', async (t) => {
  const cluster = await SimJsCluster.start();
  for (const [i, [name, story]] of Object.entries(consumerStories).entries()) {
    await t.test(name, () => story(new ConsumedStream(cluster, `S${i}`)));
  }
});

test('messages, the statuses behind them, and answers to acks wait for a quorum', async () => {
  const { cluster, s, leader } = await begin();
  await s.store(3);
  const [first] = await s.fetch(1);
  cluster.partition(leader);
  const got = s.pull({ batch: 5, no_wait: true });
  await cluster.sleep(500);
  const answers = s.client.collect('answers');
  for (const _ of ['once', 'again']) s.client.publish(first!.reply, '', {}, 'answers');
  await cluster.sleep(500);
  assert.deepEqual([got.length, answers.length], [0, 0]);
  cluster.heal();
  await cluster.sleep(1000);
  assert.deepEqual(got.map(shown), ['2', '3', '408 Request Timeout']);
  assert.equal(answers.length, 2);
});

test('a leader without quorum takes a limited amount, and the rest when it has one', async () => {
  const { cluster, s, leader } = await begin({}, { storage: 'memory' });
  for (let i = 0; i < 10; i++) await s.client.store('S.a', Buffer.alloc(uncommittedMax.bytes / 8));
  await cluster.sleep(500);
  cluster.partition(leader);
  const got = s.pull({ batch: 10 });
  await cluster.sleep(500);
  assert.equal((await s.info()).num_ack_pending, 8);
  cluster.heal();
  await cluster.until('all messages', () => got.length === 10);
});

test('a deposed leader tells the pull requests that its group has not heard of', async () => {
  const { cluster, s, leader } = await begin();
  await s.store(2);
  await cluster.sleep(500);
  cluster.partition(leader);
  const got = s.pull({ batch: 2 });
  await cluster.sleep(30_000);
  assert.deepEqual(got.map(shown), ['408 Request Timeout']);
  cluster.heal();
  await s.leadBy(leader);
  assert.deepEqual((await s.fetch(2)).map(shown), ['1', '2']);
});

test('the next leader counts ack_wait from the delivery, however old the message is', async () => {
  const { cluster, s } = await begin({ ack_wait: 10 * seconds });
  await s.store(1);
  await cluster.sleep(11_000);
  await s.fetch(1);
  await s.handOver();
  assert.deepEqual(await s.fetch(1, 5000), []);
  assert.deepEqual((await s.fetch(1, 6000)).map(shown), ['1x2']);
});

test('handing over in the middle of deliveries loses none', async () => {
  const { cluster, s } = await begin({ deliver_subject: 'to', max_ack_pending: -1 });
  const got = s.client.collect('to');
  const handed = s.handOver().then(() => s.handOver());
  for (let i = 0; i < 300; i++) {
    s.client.publish('S.a');
    await cluster.sleep(3);
  }
  await handed;
  await cluster.sleep(2000);
  assert.deepEqual(
    got.map(shown),
    Array.from({ length: 300 }, (_, i) => `${i + 1}`),
  );
});

for (const num_replicas of [1, 3]) {
  test(`R${num_replicas}: answered acks outlive power cuts and stops of all servers`, async () => {
    const { cluster, s } = await begin({ num_replicas });
    for (const [turn, end] of (['powerCut', 'stop', 'powerCut'] as const).entries()) {
      await s.store(2);
      await s.ack((await s.fetch(2))[1]);
      await Promise.all(cluster.nodes.map(async (node) => node[end]()));
      await cluster.startAll();
      await s.leader('');
      s.use(await s.leader());
      assert.deepEqual(await s.position(), [2 * turn + 2, 0, turn + 1, 0, 0]);
    }
  });
}

test('a member that lost its disk begins where the group did, not at the end of the stream', async () => {
  const { s, others } = await begin({ deliver_policy: 'new' }, { retention: 'interest' });
  await s.store(3);
  await others[0]!.wipe();
  await others[0]!.start();
  await s.leadBy(others[0]!, '');
  await s.leadBy(others[0]!);
  assert.deepEqual((await s.fetch(3)).map(shown), ['1', '2', '3']);
});

test('a message that comes while a consumer is made does not stay for it in vain', async () => {
  const { cluster, s } = await begin({ filter_subject: 'S.other' }, { retention: 'interest' });
  const metaLeader = await cluster.metaLeader();
  await s.leadBy(metaLeader, '');
  s.use(metaLeader);
  for (let round = 0; round < 8; round++) {
    const resumes = cluster
      .others(metaLeader)
      .map((node) => pause(clusterOf(node.jetstream)!.meta.group));
    const config = { durable_name: `N${round}`, ack_policy: 'explicit', deliver_policy: 'new' };
    s.client.publish(
      `$JS.API.CONSUMER.CREATE.S.N${round}`,
      { stream_name: 'S', config },
      {},
      'made',
    );
    await cluster.sleep(200);
    await s.store(1);
    for (const resume of resumes) resume();
    await cluster.sleep(3000);
    await s.ack(...(await s.fetch(1, 500, `N${round}`)));
    await s.untilStored(0);
    await s.client.api(`CONSUMER.DELETE.S.N${round}`);
  }
});

test('a leader whose stream is behind keeps what is pending, and counts nothing twice', async () => {
  const { cluster, s, leader, others } = await begin({ ack_wait: 2 * seconds });
  await s.leadBy(leader, '');
  const resume = stall(others[0]!);
  await s.store(3);
  await s.fetch(2);
  await s.leadBy(others[0]!);
  assert.deepEqual(await s.fetch(3, 5000), []);
  resume();
  await cluster.sleep(3000);
  const got = await s.fetch(3);
  assert.deepEqual(got.map(shown), ['1x2', '2x2', '3']);
  assert.deepEqual(
    got.map(({ reply }) => reply.at(-1)),
    ['1', '1', '0'],
  );
});

test('a work queue keeps a message until its acknowledgement is applied', async () => {
  const { cluster, s, leader } = await begin({}, { retention: 'workqueue' });
  await s.leadBy(leader, '');
  await s.store(1);
  const [message] = await s.fetch(1);
  const resume = stall(leader, 'C');
  s.client.publish(message!.reply);
  await cluster.sleep(1000);
  assert.equal(await s.stored(), 1);
  resume();
  await s.untilStored(0);
});

test('an acknowledgement that overtakes its message removes it', async () => {
  const { cluster, s, others } = await begin({}, { retention: 'workqueue' });
  await s.leadBy(others[0]!, '');
  const resume = stall(others[0]!);
  for (const _ of [1, 2]) s.client.publish('S.a');
  await s.ack(...(await s.fetch(1)));
  await cluster.sleep(1500);
  resume();
  await cluster.sleep(1000);
  assert.equal(await s.stored(), 1);
});

test('the next leader of a stream removes what was acknowledged while it had none', async () => {
  const { s, others } = await begin({}, { retention: 'workqueue' });
  await s.leadBy(others[0]!, '');
  await s.store(3);
  const [first, , third] = await s.fetch(3);
  others[0]!.powerCut();
  await s.ack(first, third);
  await s.leader('');
  await s.untilStored(1);
});

test('nothing is removed or refused for lack of interest while a consumer may be unknown', async (t) => {
  const { cluster, s } = await begin({ filter_subject: 'S.a' }, { retention: 'interest' });
  const node = await s.leader('');
  const doubt = t.mock.method(node.jetstream!.cluster!, 'knowsAll', () => false);
  await s.store(2);
  await s.store(1, 'b');
  await s.ack(...(await s.fetch(1)));
  await cluster.sleep(2000);
  assert.equal(await s.stored(), 3);
  doubt.mock.restore();
  streamOn(node).consumers.onKnown();
  await s.untilStored(1);
  await s.client.api('CONSUMER.DELETE.S.C');
  await s.untilStored(0);
});

for (const replicas of [3, 1]) {
  test(`what was stored in such a doubt goes although all servers fail, with ${replicas} replicas`, async (t) => {
    const stream = { retention: 'interest', num_replicas: replicas };
    const { cluster, s } = await begin({ filter_subject: 'S.a' }, stream);
    t.mock.method((await s.leader('')).jetstream!.cluster!, 'knowsAll', () => false);
    await s.store(2, 'b');
    await s.store(1);
    for (const node of cluster.nodes) node.powerCut();
    await cluster.startAll();
    s.use(await s.leader(''));
    await s.untilStored(1);
    assert.deepEqual((await s.fetch(1)).map(shown), ['3']);
  });
}

test('a new leader keeps what is older than the stream, as after a restore without consumers', async (t) => {
  const cluster = await SimJsCluster.start();
  const s = new ConsumedStream(cluster, 'S');
  const config = { name: 'S', subjects: ['S.*'], num_replicas: 3, retention: 'interest' };
  await s.client.api('STREAM.CREATE.S', config);
  const first = await s.leader('');
  t.mock.method(first.jetstream!.cluster!, 'knowsAll', () => false);
  await s.store(2, 'b');
  await cluster.sleep(1000);
  await s.configure({ filter_subject: 'S.a' });
  const next = cluster.others(first)[0]!;
  // A restored stream is made after its messages. The third message is its own, and goes.
  Object.assign(streamOn(next), { createdNs: cluster.platform.clock.nowNs() });
  await cluster.sleep(1000);
  await s.store(1, 'b');
  assert.equal(await s.stored(), 3);
  await s.leadBy(next, '');
  await cluster.sleep(3000);
  assert.equal(await s.stored(), 2);
});

test('pause and priority groups hold under the next leader, which keeps the pin', async () => {
  const { cluster, s } = await begin({ priority_groups: ['g'], priority_policy: 'pinned_client' });
  const advisories = s.client.collect('$JS.EVENT.ADVISORY.CONSUMER.PAUSE.>');
  await s.store(2);
  const before = s.pull({ batch: 1, group: 'g' }, 'before');
  await cluster.sleep(500);
  const pause_until = new Date(cluster.platform.clock.nowMs() + 10_000).toISOString();
  await s.client.api('CONSUMER.PAUSE.S.C', { pause_until });
  await s.handOver();
  const id = /Nats-Pin-Id: (\w+)/.exec(before[0]!.header)![1];
  const other = s.pull({ batch: 1, group: 'g' }, 'other');
  const after = s.pull({ batch: 1, group: 'g', id }, 'after');
  await cluster.sleep(3000);
  assert.equal(after.length, 0);
  await cluster.sleep(8000);
  assert.equal(other.length, 0);
  assert.equal(after[0]!.header, before[0]!.header);
  assert.deepEqual(
    advisories.map(({ payload }) => JSON.parse(String(payload)).paused),
    [true, false],
  );
});

test('an unused consumer leaves all servers, with one advisory', async () => {
  const { cluster, s } = await begin({ inactive_threshold: 3 * seconds });
  const advisories = s.client.collect('$JS.EVENT.ADVISORY.CONSUMER.DELETED.>');
  await s.fetch(1, 8000);
  await s.info();
  await cluster.sleep(8000);
  assert.deepEqual(
    cluster.nodes.map((node) => streamOn(node).consumers.size),
    [0, 0, 0],
  );
  assert.equal(advisories.length, 1);
});
