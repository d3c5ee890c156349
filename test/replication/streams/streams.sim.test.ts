import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCorrection } from '../../../src/jetstream/replication/stream/correction.ts';
import type { StreamReplica } from '../../../src/jetstream/replication/stream/stream-replica.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { withStream } from '../repair/healing-steps.ts';
import {
  create,
  everyOp,
  everyOption,
  lead,
  messagesOf,
  sameEverywhere,
} from '../steps/stream-works.ts';

async function cutPower(cluster: SimJsCluster) {
  await Promise.all(cluster.nodes.map((node) => node.powerCut()));
  await cluster.startAll();
  await cluster.metaLeader();
}

const times = <T>(count: number, make: (i: number) => Promise<T>) =>
  Promise.all(Array.from({ length: count }, (_, i) => make(i)));

for (const [name, storage, jetstream] of [
  ['files', 'file', ''],
  ['encrypted files', 'file', 'key: secret'],
  ['memory', 'memory', ''],
] as const) {
  test(`every op leaves the same on all members, by the log and by a snapshot: ${name}`, async () => {
    const { cluster, client, n1, n2, n3 } = await withStream(
      { ...everyOption, storage },
      { jetstream },
    );
    const [gone, ...left] = [...(await everyOp(client, 'S', 'a'))].reverse();
    left.reverse();
    await cluster.sleep(1000);
    await n3.kill();
    await cluster.metaLeader();
    await client.api('STREAM.MSG.DELETE.S', { seq: Number.parseInt(gone!, 10) });
    left.push(...(await everyOp(await lead(cluster, 'S', n2), 'S', 'b')));
    await cluster.sleep(130_000);
    left.push(...(await everyOp(await lead(cluster, 'S', n1), 'S', 'c')));
    await n3.start();
    assert.deepEqual(await sameEverywhere(cluster, 'S'), left);
    const again = await cluster.client(n3).ask('S.x', '', { headers: { 'Nats-Msg-Id': 'c' } });
    assert.equal(again.duplicate, true);
  });
}

test('after a power cut of all the log brings a store forward from wherever it is', async () => {
  const { cluster, n1 } = await withStream(everyOption);
  const left = [];
  for (const restMs of [0, 200, 1000]) {
    left.push(...(await everyOp(await lead(cluster, 'S', n1), 'S', `r${restMs}`)));
    await cluster.sleep(restMs);
    await cutPower(cluster);
    assert.deepEqual(await sameEverywhere(cluster, 'S'), left);
  }
});

test('a replicated message is judged against those in flight, and waits for them', async () => {
  const { client } = await withStream({ max_msgs: 5, discard: 'new' });
  const ask = (headers: Record<string, string | number>) => client.ask('S.k', '', { headers });
  const answers = await Promise.all([
    ask({ 'Nats-Msg-Id': 'a' }),
    ask({ 'Nats-Msg-Id': 'a', 'Nats-Expected-Last-Sequence': 0 }),
    ...[1, 1, 2].map((last) => ask({ 'Nats-Expected-Last-Subject-Sequence': last })),
    ...[1, 2, 3].map(() => ask({})),
  ]);
  const told = answers.map(({ seq, error }) => error?.err_code ?? seq);
  assert.deepEqual(told, [1, 1, 2, 10071, 3, 4, 5, 10077]);
});

test('a leader without a quorum answers nothing, and forgets the ids of what was lost', async () => {
  const { cluster, client, n1, n2 } = await withStream();
  const headers = { 'Nats-Msg-Id': 'a' };
  cluster.partition(n1);
  assert.equal(await client.ask('S.lost', '', { headers, timeoutMs: 30_000 }), undefined);
  assert.equal(await cluster.client(n2).store('S.kept'), 1);
  cluster.heal();
  assert.equal(await (await lead(cluster, 'S', n1)).store('S.again', '', { headers }), 2);
  assert.deepEqual(await sameEverywhere(cluster, 'S'), ['1 S.kept', '2 S.again']);
});

test('a leader that steps down answers what it has taken', async () => {
  const { client } = await withStream();
  const stored = times(200, () => client.store('S.x'));
  await client.api('STREAM.LEADER.STEPDOWN.S');
  assert.equal((await stored).at(-1), 200);
});

test('counters go on from leader to leader', async () => {
  const { cluster } = await withStream({ allow_msg_counter: true });
  const values = [];
  for (const node of cluster.nodes) {
    const client = await lead(cluster, 'S', node);
    values.push(
      ...(await times(2, () => client.ask('S.c', '', { headers: { 'Nats-Incr': '+2' } }))),
    );
  }
  assert.equal(values.map(({ val }) => val).join(), '2,4,6,8,10,12');
});

test('all members draw the same random subject', async () => {
  const subject_transform = { src: 'S.*', dest: 'r.{{random(50)}}' };
  const { cluster, client } = await withStream({ subject_transform });
  await times(10, () => client.store('S.x'));
  const subjects = (await sameEverywhere(cluster, 'S')).map((line) => line.split(' ')[1]);
  assert.ok(new Set(subjects).size > 5);
});

test('markers and schedules come once, from whoever leads when they are due', async () => {
  const config = {
    allow_msg_ttl: true,
    allow_msg_schedules: true,
    subject_delete_marker_ttl: 40e9,
  };
  const { cluster, client, n1 } = await withStream(config);
  const at = new Date(cluster.platform.clock.nowMs() + 20_000).toISOString();
  await client.store('S.brief', '', { headers: { 'Nats-TTL': '40s' } });
  await client.store('S.plan', '', {
    headers: { 'Nats-Schedule': `@at ${at}`, 'Nats-Schedule-Target': 'S.due' },
  });
  await n1.kill();
  await cluster.sleep(45_000);
  await n1.start();
  assert.deepEqual(await sameEverywhere(cluster, 'S'), ['3 S.due', '4 S.brief']);
  await cluster.sleep(45_000);
  const counts = cluster.nodes.map(
    (node) => node.jetstream!.account('A')!.streams.get('S')!.store.state().msgs,
  );
  assert.deepEqual(counts, [1, 1, 1]);
});

test('mirrors and sources go on where the last leader was, also when their messages are gone', async () => {
  const { cluster, client } = await withStream();
  const origin = { name: 'S', filter_subject: 'S.yes' };
  await create(client, 'M', { subjects: [], mirror: origin });
  await create(client, 'T', { sources: [origin] });
  for (const node of cluster.nodes) {
    await lead(cluster, 'M', node);
    await (await lead(cluster, 'T', node)).api('STREAM.PURGE.T');
    await cluster.sleep(130_000);
    await cutPower(cluster);
    const publisher = await lead(cluster, 'S', node);
    for (const key of ['no', 'yes', 'no', 'no', 'yes']) await publisher.store(`S.${key}`);
    await cluster.sleep(30_000);
  }
  const mirrored = [2, 5, 7, 10, 12, 15].map((sequence) => `${sequence} S.yes`);
  assert.deepEqual(await sameEverywhere(cluster, 'M'), mirrored);
  assert.deepEqual(await sameEverywhere(cluster, 'T'), ['5 S.yes', '6 S.yes']);
  assert.equal((await messagesOf(cluster.client(), 'S')).length, 15);
});

test('requests of the server itself name its cluster, as those of clients do', async () => {
  const { cluster, client, n1 } = await withStream();
  const system = cluster.client(n1, 'SYS');
  const heard = system.collect('$JS.API.CONSUMER.CREATE.>');
  await system.flush();
  await create(client, 'M', { subjects: [], mirror: { name: 'S' } });
  const { header } = await cluster.until('the request of the mirror', () => heard[0]);
  assert.match(header, /Nats-Request-Info: {"acc":"A","server":"n\d","cluster":"C"}/);
});

test('followers answer direct gets, also without a leader', async () => {
  const { cluster, client, n1, n2, n3 } = await withStream({ allow_direct: true });
  await client.store('S.k', 'value');
  await cluster.sleep(3000);
  await Promise.all([n1.kill(), n2.kill()]);
  await cluster.sleep(1000);
  const answer = await cluster.client(n3).request('$JS.API.DIRECT.GET.S.S.k');
  assert.equal(answer?.payload.toString(), 'value');
});

test('a member that lost its disk catches up while messages keep coming', async () => {
  const { cluster, client, n3 } = await withStream();
  await times(120, () => client.store('S.x', Buffer.alloc(10_000)));
  await cluster.sleep(130_000);
  await n3.wipe();
  await n3.start();
  const held = () => n3.jetstream?.account('A')?.streams.get('S')?.store.state().msgs ?? 0;
  await cluster.until('its stream', () => n3.jetstream?.account('A')?.streams.get('S'));
  let sent = 120;
  for (; sent < 3000 && held() < sent - 50; sent++) {
    client.publish('S.x');
    await cluster.sleep(1);
  }
  assert.ok(sent < 3000, `${held()} of ${sent}`);
});

test('max_outstanding_catchup bounds what a leader sends ahead', async () => {
  const { cluster, client, n1 } = await withStream(
    {},
    { jetstream: 'max_outstanding_catchup: 50000' },
  );
  await times(20, () => client.store('S.x', Buffer.alloc(10_000)));
  const { syncSubject } = streamReplicaOf(n1.jetstream!.account('A')!.streams.get('S')!).parts;
  const request = { peer: 'somebody', first_seq: 1, last_seq: 20 };
  const sent = await cluster.client(n1, 'SYS').requestMany(syncSubject, request, () => false);
  assert.equal(sent.length, 5);
});

test('a full disk costs one member, which catches up when it has room', async () => {
  const { cluster, client, n1, n2 } = await withStream();
  n1.disk.capacityBytes = n1.disk.usedBytes;
  for (let i = 0; i < 40; i++) {
    await client.ask('S.x', cluster.platform.random.bytes(100_000));
    await cluster.sleep(100);
  }
  const last = await cluster.client(n2).store('S.x');
  assert.ok(last > 35, `${last} were stored`);
  n1.disk.capacityBytes = Number.POSITIVE_INFINITY;
  assert.equal((await (await lead(cluster, 'S', n1)).api('STREAM.INFO.S')).state.messages, last);
});

test('when all disks are full a stream can be deleted, and the others go on', async () => {
  const { cluster, client } = await withStream();
  await create(client, 'T');
  for (const { disk } of cluster.nodes) disk.capacityBytes = disk.usedBytes + 5e6;
  while ((await client.ask('S.x', cluster.platform.random.bytes(200_000)))?.seq > 0)
    await cluster.sleep(300);
  await client.api('STREAM.DELETE.S');
  await cluster.until(
    'room',
    async () => (await client.ask('T.x', cluster.platform.random.bytes(200_000)))?.seq > 0,
  );
});

test('a replica with a damaged block is repaired, and a consumer passes over nothing', async () => {
  const { cluster, client, n1 } = await withStream();
  await times(50, () => client.store('S.x', Buffer.alloc(1000)));
  const config = { durable_name: 'c', ack_policy: 'none' };
  await client.api('CONSUMER.CREATE.S.c', { stream_name: 'S', config });
  const fetch = async (node: typeof n1) => {
    await cluster.leaderOf('S', 'c');
    const there = cluster.client(node);
    await there.tryApi('CONSUMER.LEADER.STEPDOWN.S.c', { placement: { preferred: node.name } });
    assert.equal(await cluster.leaderOf('S', 'c'), node);
    return (await there.fetch('S', 'c', 25)).map(({ reply }) => Number(reply.split('.')[5]));
  };
  const before = await fetch(cluster.node('n2'));
  await n1.stop();
  n1.disk.flipBit('/data/jetstream/A/streams/S/msgs/1.blk', 8 * 40_000);
  await n1.start();
  await cluster.until('the repair', () => n1.log.some((line) => line.includes('was repaired')));
  assert.deepEqual(
    [...before, ...(await fetch(n1))],
    Array.from({ length: 50 }, (_, i) => i + 1),
  );
  assert.equal((await sameEverywhere(cluster, 'S')).length, 50);
});

/** n3 starts, and fetches from a leader that has deleted the message by which a limit took another. */
async function withFetchingMember() {
  const { cluster, client, n3 } = await withStream({ max_msgs_per_subject: 2 });
  await client.store('S.k');
  await cluster.sleep(1000);
  await n3.stop();
  await client.store('S.k');
  await cluster.sleep(130_000);
  await client.store('S.k');
  await client.api('STREAM.MSG.DELETE.S', { seq: 2 });
  await n3.start();
  return { cluster, n3 };
}

test('a member that fetches messages ends with what limits left on the others', async () => {
  const { cluster } = await withFetchingMember();
  assert.deepEqual(await sameEverywhere(cluster, 'S'), ['3 S.k']);
});

for (const how of ['stop', 'powerCut'] as const) {
  test(`it does so also after a ${how} right behind the fetch`, async () => {
    const { cluster, n3 } = await withFetchingMember();
    const replica = await cluster.until(
      'its replica',
      () => n3.jetstream?.account('A')?.streams.get('S')?.replica as StreamReplica | undefined,
    );
    const { fetch } = replica;
    const fetched = new Promise<void>((resolve) => {
      replica.fetch = async (...range) => {
        await fetch.apply(replica, range);
        void replica.group.queue.stop();
        resolve();
      };
    });
    await cluster.time.drive(fetched);
    await cluster.sleep(1000);
    await n3[how]();
    await n3.start();
    assert.deepEqual(await sameEverywhere(cluster, 'S'), ['3 S.k']);
  });
}

test('what a sender had removed in entries that are lost takes no later messages', async () => {
  const { cluster, client, n3 } = await withStream();
  const replicaOf = (name: string) =>
    streamReplicaOf(n3.jetstream!.account('A')!.streams.get(name)!);
  await create(client, 'LOST', {});
  await times(6, () => client.store('LOST.k'));
  await client.api('STREAM.PURGE.LOST', { seq: 3 });
  await client.api('STREAM.MSG.DELETE.LOST', { seq: 4 });
  await client.store('S.k');
  await client.api('STREAM.PURGE.S');
  await cluster.sleep(1000);
  const lost = await cluster.time.drive(replicaOf('LOST').encodeSettledState());
  const replica = replicaOf('S');
  replica.applier.correction.keep(encodeCorrection(replica.group.applied + 4, lost!), 1);
  for (let i = 0; i < 5; i++) await client.store('S.k');
  await cluster.sleep(1000);
  assert.equal((await sameEverywhere(cluster, 'S')).length, 5);
});

test('a group elects when its best log is on a member that still lacks messages', async () => {
  const { cluster, client, n1, n2, n3 } = await withStream();
  await n3.stop();
  await client.store('S.early');
  await cluster.sleep(130_000);
  // The leader goes before it has served the messages.
  streamReplicaOf(n1.jetstream!.account('A')!.streams.get('S')!).leadership.server!.close();
  await n3.start();
  await cluster.sleep(5000);
  await n2.kill();
  assert.equal(await client.store('S.late'), 2);
  await n1.kill();
  await n2.start();
  await cluster.leaderOf('S');
  await cluster.sleep(10_000);
  assert.equal((await messagesOf(cluster.client(), 'S')).length, 2);
});
