import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { ApiCall } from '../../../src/jetstream/api/api-call.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { ConsumedStream, seconds, shown } from '../steps/consumed-stream.ts';
import { serversOf } from '../steps/peers-world.ts';

async function interestStream(replicas: number) {
  const cluster = await SimJsCluster.start();
  const stream = { retention: 'interest', num_replicas: replicas };
  const s = await new ConsumedStream(cluster, 'S').create({ filter_subject: 'S.a' }, stream);
  return { cluster, s, leader: await s.leader('') };
}

/** Deletes the consumer C, and returns the first state of the stream that no longer counts it. */
async function stateAfterDeletion(s: ConsumedStream<SimJsNode>, consumersLeft: number) {
  const deleted = s.client.api('CONSUMER.DELETE.S.C');
  const look = async () => {
    const { state } = await s.client.api('STREAM.INFO.S', { deleted_details: true });
    return state.consumer_count === consumersLeft && state;
  };
  const state = await s.cluster.until('the deletion', look, 10_000, 1);
  await deleted;
  return state;
}

for (const replicas of [3, 1]) {
  const begin = async () => {
    const world = await interestStream(replicas);
    world.leader.disk.costMs = { read: 0, sync: 20 };
    return world;
  };

  test(`a stream info that lacks a deleted consumer also lacks its messages, with ${replicas} replicas`, async () => {
    const { s } = await begin();
    await s.configure({ filter_subject: 'S.b' }, 'other');
    await s.store(3);
    await s.store(2, 'b');
    const { messages, first_seq } = await stateAfterDeletion(s, 1);
    assert.deepEqual({ messages, first_seq }, { messages: 2, first_seq: 4 });
  });

  test(`a stream that never had a message starts at 1 once its last consumer is deleted, with ${replicas} replicas`, async () => {
    const { s } = await begin();
    const { first_seq, deleted } = await stateAfterDeletion(s, 0);
    assert.deepEqual({ first_seq, deleted }, { first_seq: 1, deleted: undefined });
  });
}

test('if the messages cannot be removed, stream infos wait only for the first half second', async (t) => {
  const { cluster, s, leader } = await interestStream(3);
  await s.store(3);
  t.mock.method(leader.jetstream!.cluster!, 'knowsAll', () => false);
  const beginMs = cluster.time.nowMs();
  assert.equal((await stateAfterDeletion(s, 0)).messages, 3);
  const firstMs = cluster.time.nowMs();
  assert.ok(firstMs - beginMs < 700, `the first answer took ${firstMs - beginMs} ms`);
  assert.equal(await s.stored(), 3);
  const secondMs = cluster.time.nowMs() - firstMs;
  assert.ok(secondMs < 50, `the second answer took ${secondMs} ms`);
});

test('a stream info waits no longer than the removal takes', async () => {
  const { cluster, s } = await interestStream(3);
  await s.store(3);
  const beginMs = cluster.time.nowMs();
  assert.equal((await stateAfterDeletion(s, 0)).messages, 0);
  const tookMs = cluster.time.nowMs() - beginMs;
  assert.ok(tookMs < 200, `the answer took ${tookMs} ms`);
});

test('a stream info also waits for a deletion that is applied while the info is being handled', async (t) => {
  const { cluster, s, leader } = await interestStream(3);
  await s.store(3);
  leader.disk.costMs = { read: 0, sync: 20 };
  t.mock.method(ApiCall.prototype, 'caughtUpStream', async function (this: ApiCall, name: string) {
    const stream = this.stream(name);
    while (stream.consumers.get('C') !== undefined)
      await new Promise<void>((resolve) => cluster.time.after(1, resolve));
    return stream;
  });
  const info = s.client.api('STREAM.INFO.S');
  await cluster.sleep(50);
  await s.client.api('CONSUMER.DELETE.S.C');
  const { consumer_count, messages } = (await info).state;
  assert.deepEqual({ consumer_count, messages }, { consumer_count: 0, messages: 0 });
});

const own = (index: number): string => `server_tags: [${index < 3 ? 'first' : 'second'}]`;
const on = (tag: string): object => ({ placement: { tags: [tag] } });

for (const [what, subject, tag] of [
  ['consumer', 'CONSUMER.DELETE.S.C', 'first'],
  ['stream', 'STREAM.DELETE.S', 'second'],
] as const) {
  test(`a leader that learns late that its ${what} was deleted ends its own pulls, but none for the new consumer`, async () => {
    const cluster = await SimJsCluster.start({ seed, servers: 6, own });
    const s = await new ConsumedStream(cluster, 'S').create({}, on('first'));
    const busy = [await cluster.metaLeader(), await s.leader('')];
    const members = serversOf(await s.info()).map((name) => cluster.node(name));
    const leader = members.find((node) => !busy.includes(node))!;
    await s.leadBy(leader);
    s.use(busy[0]);
    const earlier = s.pull({ batch: 1, expires: 60 * seconds }, 'earlier');
    await cluster.sleep(100);
    cluster.partition(leader);
    s.client.publish(`$JS.API.${subject}`, '', {}, 'nobody');
    await cluster.sleep(200);
    await s.create({}, on(tag));
    const got = s.pull({ batch: 2, expires: 60 * seconds });
    await cluster.sleep(100);
    cluster.heal();
    await cluster.sleep(3000);
    assert.deepEqual([earlier.map(shown), got.map(shown)], [['409 Consumer Deleted'], []]);
    await s.store(1);
    await cluster.sleep(1000);
    assert.deepEqual(got.map(shown), ['1']);
  });
}
