import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PendingRing } from '../../../src/jetstream/consumer/state/pending-ring.ts';
import { ConsumerWorld } from '../../../src/jetstream/test-support/consumer-world.ts';
import { FileConsumerStore } from '../../../src/store/consumer/file-consumer-store.ts';
import { Patches } from '../../sim/replication/patches.ts';
import { type Job, Jobs, jobOf, onOneAndThree, sequencesOf } from '../steps/jobs.ts';

const ordered = (key = 'subject', lookAhead?: number) => ({
  metadata: {
    'tnatsd.order': key,
    ...(lookAhead !== undefined && { 'tnatsd.order.look_ahead': String(lookAhead) }),
  },
});
const times = (count: number, key: string): string[] => Array.from({ length: count }, () => key);
const numbersOf = (jobs: readonly Job[]): number[][] =>
  jobs.map(({ sequence, delivery, deliveries }) => [sequence, delivery, deliveries]);

test('a message is held while an earlier one with its key is unfinished, and others pass it', (t) =>
  onOneAndThree(t, async (jobs) => {
    const { config } = await jobs.consumer(ordered());
    assert.equal(config.metadata['_nats.tnatsd.active'], 'order');
    await jobs.publish(['a', 'a', 'b', 'a', 'b', 'c']);
    const first = await jobs.fetch();
    assert.deepEqual(numbersOf(first), [
      [1, 1, 1],
      [3, 3, 1],
      [6, 6, 1],
    ]);
    assert.deepEqual(
      first.map(({ left }) => left),
      [5, 4, 3],
    );
    assert.deepEqual(await jobs.counts(), [3, 3]);
    jobs.say(first[1], '+TERM');
    jobs.say(first[0]);
    await jobs.cluster.sleep(100);
    const second = await jobs.fetch();
    assert.deepEqual(numbersOf(second), [
      [2, 2, 1],
      [5, 5, 1],
    ]);
    for (const job of [...second, first[2]]) jobs.say(job);
    const third = await jobs.fetch();
    assert.deepEqual(numbersOf(third), [[4, 4, 1]]);
    await jobs.client.ack(third[0]!);
    assert.deepEqual(await jobs.counts(), [0, 0]);
    assert.equal((await jobs.info()).ack_floor.stream_seq, 6);
  }));

test('a nak, a delay and an expired ack_wait keep the key; max_deliver frees it', (t) =>
  onOneAndThree(t, async (jobs) => {
    await jobs.consumer({ ...ordered(), ack_wait: 2e9, max_deliver: 4 });
    await jobs.publish(['a', 'a']);
    jobs.say((await jobs.fetch())[0], '-NAK');
    const second = await jobs.fetch();
    assert.deepEqual(numbersOf(second), [[1, 3, 2]]);
    jobs.say(second[0], '-NAK {"delay":1000000000}');
    assert.deepEqual(await jobs.fetch(), []);
    assert.deepEqual(numbersOf(await jobs.fetch(1, 5000)), [[1, 4, 3]]);
    assert.deepEqual(numbersOf(await jobs.fetch(1, 5000)), [[1, 5, 4]]);
    assert.deepEqual(numbersOf(await jobs.fetch(1, 5000)), [[2, 2, 1]]);
  }));

test('the key is the subject, some of its tokens, or a header; who lacks it shares the empty one', async () => {
  const cases: [key: string, sent: number[]][] = [
    ['subject', [1, 2, 3, 4, 5]],
    ['tokens:2', [1, 3, 4, 5]],
    ['tokens:2,3', [1, 2, 3, 4]],
    ['header:Customer', [1, 3, 4]],
  ];
  for (const [key, sent] of cases) {
    const jobs = await Jobs.start(1);
    await jobs.consumer(ordered(key));
    await jobs.publish(['eu.1', 'eu.2'], { headers: { Customer: 'ann' } });
    await jobs.publish(['us.1'], { headers: { Customer: 'bob' } });
    await jobs.publish(['x'], { headers: { customer: 'cy' } });
    await jobs.publish(['y']);
    assert.deepEqual(sequencesOf(await jobs.fetch()), sent, key);
  }
});

test('max_ack_pending counts what was sent, and a request that does not wait gets what is released', (t) =>
  onOneAndThree(t, async (jobs) => {
    await jobs.consumer({ ...ordered(), max_ack_pending: 2 });
    await jobs.publish(['a', 'a', 'a', 'b', 'c']);
    const [a, b, ...more] = await jobs.fetch();
    assert.deepEqual([a?.sequence, b?.sequence, more], [1, 4, []]);
    await jobs.client.ack(b!);
    await jobs.client.ack((await jobs.fetch())[0]!);
    const atOnce = () =>
      jobs.client.request('$JS.API.CONSUMER.MSG.NEXT.JOBS.work', { no_wait: true, batch: 1 });
    assert.match((await atOnce())?.header ?? '', /404 No Messages/);
    await jobs.client.ack(a!);
    await jobs.cluster.sleep(100);
    assert.equal(jobOf((await atOnce())!).sequence, 2);
  }));

test('a push consumer keeps the order, and its heartbeat names what was sent last', (t) =>
  onOneAndThree(t, async (jobs) => {
    const got = jobs.client.collect('out');
    await jobs.publish(['a', 'a', 'b']);
    await jobs.consumer({
      ...ordered(),
      deliver_subject: 'out',
      flow_control: true,
      idle_heartbeat: 1e9,
    });
    await jobs.cluster.sleep(500);
    assert.deepEqual(sequencesOf(got.map(jobOf)), [1, 3]);
    jobs.say(jobOf(got.splice(0)[0]!));
    await jobs.cluster.sleep(1500);
    assert.equal(jobOf(got[0]!).sequence, 2);
    assert.match(got[1]?.header ?? '', /Nats-Last-Consumer: 2\r/);
  }));

test('a message that leaves its stream frees its key, held or not, and so does a reset', (t) =>
  onOneAndThree(t, async (jobs) => {
    await jobs.consumer(ordered());
    await jobs.publish(times(6, 'a'));
    await jobs.fetch();
    for (const seq of [2, 1]) await jobs.client.api('STREAM.MSG.DELETE.JOBS', { seq });
    assert.deepEqual(sequencesOf(await jobs.fetch()), [3]);
    await jobs.client.api('STREAM.PURGE.JOBS', { seq: 5 });
    assert.deepEqual(sequencesOf(await jobs.fetch()), [5]);
    await jobs.client.api('CONSUMER.RESET.JOBS.work', { seq: 5 });
    assert.deepEqual(numbersOf(await jobs.fetch()), [[5, 1, 1]]);
    assert.deepEqual(await jobs.counts(), [1, 1]);
  }));

test('after a power cut the keys are read again, and no held message has used an attempt', (t) =>
  onOneAndThree(t, async (jobs) => {
    await jobs.consumer({ ...ordered(), max_deliver: 1, ack_wait: 600e9 });
    await jobs.publish([...times(1500, 'a'), 'b', 'b']);
    const [a, b] = await jobs.fetch(2);
    await jobs.fetch();
    await jobs.client.ack(b!);
    await jobs.powerCut();
    await jobs.publish(['a']);
    assert.deepEqual(numbersOf(await jobs.fetch(100, 3000)), [[1502, 1502, 1]]);
    jobs.say(a);
    assert.deepEqual(numbersOf(await jobs.fetch()), [[2, 2, 1]]);
  }));

test('a plain acknowledgement, and the end at max_deliver, are on disk before the next message leaves', async () => {
  for (const verb of ['+ACK', '-NAK']) {
    const jobs = await Jobs.start(1);
    await jobs.consumer({ ...ordered(), max_deliver: 1, ack_wait: 2e9 });
    await jobs.publish(['a', 'a', 'a']);
    jobs.say((await jobs.fetch())[0]);
    jobs.say((await jobs.fetch(1))[0], verb);
    assert.deepEqual(sequencesOf(await jobs.fetch(1)), [3]);
    await jobs.powerCut();
    assert.ok(
      sequencesOf(await jobs.fetch(100, 1000)).every((sequence) => sequence === 3),
      verb,
    );
  }
});

test('a released message that is acknowledged in the middle of its delivery frees its key', async () => {
  const w = new ConsumerWorld();
  await w.openStream({ subjects: ['a'] });
  const consumer = await w.consumer({ metadata: new Map([['tnatsd.order', 'subject']]) });
  await w.store('a', 'a', 'a', 'a');
  w.pull(consumer, { batch: 2, no_wait: true });
  await w.settle();
  w.ack(w.messages()[0]);
  w.client.subscribe('quick', (_subject, reply) => w.client.publish(reply, Buffer.alloc(0)));
  w.pull(consumer, '', 'quick');
  await w.settle(10);
  w.pull(consumer, '10');
  await w.settle(10);
  assert.deepEqual(w.take(), ['a 3']);
  assert.deepEqual([...consumer.leader!.features.order!.sentSequences()!], [3]);
});

test('while the disk fails a key stays taken', async () => {
  const jobs = await Jobs.start(1);
  await jobs.consumer(ordered());
  await jobs.publish(['a', 'a']);
  const [first] = await jobs.fetch();
  const node = jobs.cluster.node('n1');
  node.disk.fail('write', 'EIO', { times: Number.POSITIVE_INFINITY });
  jobs.say(first);
  assert.deepEqual(await jobs.fetch(1, 3000), []);
  node.mendDisk();
  assert.deepEqual(sequencesOf(await jobs.fetch(1, 10_000)), [2]);
});

test('a stuck key with 9,000 messages delays no other, and costs them neither the whole state nor a walk', async (t) => {
  const jobs = await Jobs.start(1);
  await jobs.consumer({ ...ordered(), ack_wait: 600e9 });
  for (let i = 0; i < 9; i++) await jobs.publish(times(1000, 'stuck'));
  assert.deepEqual(sequencesOf(await jobs.fetch()), [1]);
  await jobs.cluster.sleep(5000);
  const patches = new Patches();
  t.after(() => patches.undo());
  const counted = { states: 0, slots: 0 };
  const count = (what: keyof typeof counted) => (_: unknown, original: () => unknown) => {
    counted[what]++;
    return original();
  };
  patches.around(FileConsumerStore, 'collectState', count('states'));
  patches.around(PendingRing, 'isLive', count('slots'));
  const beganMs = jobs.cluster.time.nowMs();
  for (let i = 0; i < 20; i++) {
    await jobs.publish(['other']);
    jobs.say((await jobs.fetch(1))[0], '-NAK {"delay":1}');
    const [again] = await jobs.fetch(1);
    assert.equal(again?.sequence, 9001 + i);
    jobs.say(again);
  }
  const tookMs = jobs.cluster.time.nowMs() - beganMs;
  assert.ok(tookMs < 1000, `${tookMs} ms`);
  assert.ok(counted.states <= 1 + tookMs / 200, `${counted.states} states`);
  assert.ok(counted.slots < (counted.states + 1) * 9100, `${counted.slots} slots`);
});

test('at look_ahead it reads no further, and says which message is to blame', (t) =>
  onOneAndThree(t, async (jobs) => {
    await jobs.consumer({ ...ordered('tokens:2', 3), ack_wait: 600e9 });
    await jobs.publish(['b', 'hot', 'hot', 'b', 'hot', 'c', 'hot', 'd']);
    const sent = await jobs.fetch();
    assert.deepEqual(sequencesOf(sent), [1, 2, 6]);
    const order = (await jobs.leader()).consumer.leader?.features.order;
    assert.equal(order?.isStalled, true);
    assert.deepEqual(order.blockingKeys(10), [
      { first: 2, behind: 2, key: 'hot' },
      { first: 1, behind: 1, key: 'b' },
    ]);
    await jobs.cluster.sleep(150_000);
    const warning =
      /has stopped reading: 3 messages are waiting for earlier messages with the same key, 2 of them for sequence 2\./;
    assert.equal(jobs.warnings(warning).length, 3);
    jobs.say(sent[1]);
    assert.deepEqual(sequencesOf(await jobs.fetch()), [3, 8]);
    assert.equal(order.isStalled, false);
    await jobs.cluster.sleep(150_000);
    assert.equal(jobs.warnings(/has stopped reading/).length, 3);
  }));

test('the order is switched on for what is pending already, and off with "none"', (t) =>
  onOneAndThree(t, async (jobs) => {
    await jobs.consumer({ ack_wait: 600e9 });
    await jobs.publish(['a', 'a']);
    const [first, second] = await jobs.fetch();
    await jobs.consumer(ordered());
    await jobs.publish(['a', 'a']);
    jobs.say(second, '-NAK');
    assert.deepEqual(await jobs.fetch(), []);
    jobs.say(first);
    assert.deepEqual(numbersOf(await jobs.fetch()), [[2, 5, 2]]);
    const { config } = await jobs.consumer(ordered('none'));
    assert.equal(config.metadata['_nats.tnatsd.active'], undefined);
    await jobs.publish(['a']);
    assert.deepEqual(numbersOf(await jobs.fetch()), [
      [3, 3, 1],
      [4, 4, 1],
      [5, 6, 1],
    ]);
  }));

test('the order holds while a consumer gets replicas, a new leader, and loses them again', async () => {
  const jobs = await Jobs.start(3, { num_replicas: 1 });
  const scale = (num_replicas: number) =>
    jobs.stream('JOBS', { subjects: ['jobs.>'], num_replicas }, 'UPDATE');
  await jobs.consumer({ ...ordered(), ack_wait: 600e9 });
  await jobs.publish(times(4, 'a'));
  let [job] = await jobs.fetch();
  const stepDown = () => jobs.client.api('CONSUMER.LEADER.STEPDOWN.JOBS.work');
  for (const change of [() => scale(3), stepDown, () => scale(1)]) {
    await change();
    await jobs.cluster.sleep(10_000);
    assert.deepEqual(await jobs.fetch(), []);
    jobs.say(job);
    const next = await jobs.fetch();
    assert.deepEqual(sequencesOf(next), [job!.sequence + 1]);
    [job] = next;
  }
});

for (const verb of ['+ACK', '+TERM', '+NXT', '-NAK']) {
  test(`${verb} from before a reset does not count for a message that is held or released`, (t) =>
    onOneAndThree(t, async (jobs) => {
      await jobs.consumer(ordered());
      await jobs.publish(times(4, 'a'));
      const before: Job[] = [];
      for (let i = 0; i < 3; i++) {
        before.push(...(await jobs.fetch()));
        if (i < 2) await jobs.client.ack(before[i]!);
      }
      await jobs.client.api('CONSUMER.RESET.JOBS.work', { seq: 1 });
      const replay: number[] = [];
      for (let sent = await jobs.fetch(); sent.length > 0; sent = await jobs.fetch()) {
        replay.push(...sequencesOf(sent));
        await jobs.client.ack(sent[0]!);
        if (replay.length < 3) jobs.say(before[2], verb);
      }
      assert.deepEqual(replay, [1, 2, 3, 4]);
    }));
}

for (const retention of ['limits', 'workqueue', 'interest']) {
  test(`${retention}: held messages that a new filter leaves out are not sent`, (t) =>
    onOneAndThree(
      t,
      async (jobs) => {
        await jobs.consumer({ ...ordered('tokens:2'), filter_subject: 'jobs.*.*' });
        await jobs.publish(['a.in', 'a.out', 'a.in', 'a.out']);
        const [first] = await jobs.fetch();
        await jobs.consumer({ filter_subject: 'jobs.*.in' });
        await jobs.client.ack(first!);
        const rest = await jobs.fetch();
        assert.deepEqual(sequencesOf(rest), [3]);
        await jobs.client.ack(rest[0]!);
        assert.deepEqual([await jobs.fetch(), await jobs.counts()], [[], [0, 0]]);
        await jobs.powerCut();
        await jobs.cluster.sleep(3000);
        const { state } = await jobs.client.api('STREAM.INFO.JOBS');
        assert.equal(state.messages, { limits: 4, workqueue: 2, interest: 0 }[retention]);
      },
      { retention },
    ));
}

test('messages are held although a member has been down since before the others started', async () => {
  const jobs = await Jobs.start(3);
  const { cluster } = jobs;
  await jobs.consumer({ ...ordered(), max_deliver: 1 });
  await jobs.publish(['a', 'a', 'b']);
  for (const node of cluster.nodes) await node.stop();
  for (const name of ['n1', 'n2']) await cluster.node(name).start();
  await cluster.leaderOf('JOBS');
  await cluster.leaderOf('JOBS', 'work');
  assert.deepEqual(sequencesOf(await jobs.fetch()), [1, 3]);
});
