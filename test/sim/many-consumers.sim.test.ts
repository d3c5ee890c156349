/** A stream with many consumers or many filters: how much is done in one turn, and that each consumer ends up as if it were alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Consumer } from '../../src/jetstream/consumer/consumer.ts';
import { ApiWorld } from '../../src/jetstream/test-support/api-world.ts';
import { Sublist } from '../../src/subject/sublist.ts';
import { countCalls } from './count-calls.ts';

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

function create(world: ApiWorld, stream: string, name: string, config: object) {
  return world.ask(`CONSUMER.CREATE.${stream}.${name}`, {
    stream_name: stream,
    config: { durable_name: name, ack_policy: 'explicit', ...config },
  });
}

for (const storage of ['file', 'memory']) {
  test(`many consumers hear once of all that a commit stores or removes, ${storage}`, (t) =>
    new ApiWorld().run(async (world) => {
      await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'], storage });
      for (const n of numbers(100))
        await create(world, 'S', `c${n}`, { filter_subject: n % 2 === 0 ? '' : 's.*' });
      const calls = ['onStored', 'onRemoved', 'onManyRemoved'].map((name) =>
        countCalls(t, world.platform.time, Consumer, name),
      );
      await Promise.all(numbers(500).map((n) => world.publish(`s.${n}`)));
      await world.ask('STREAM.PURGE.S', { seq: 301 });
      const most = calls.reduce((sum, one) => sum + one.most, 0);
      assert.ok(most <= 400, `${most} calls in one turn`);
      for (const name of ['c0', 'c99'])
        assert.equal((await world.ask(`CONSUMER.INFO.S.${name}`)).num_pending, 200);
    }));

  for (const seed of [1, 2, 3]) {
    test(`a consumer among many ends up like one that is alone, ${storage}, seed ${seed}`, () =>
      new ApiWorld(seed).run((world) => compareWithLoners(world, storage)));
  }
}

const kinds = {
  all: {},
  wild: { filter_subject: '*.a.*', max_deliver: 2 },
  two: { filter_subjects: ['*.a.1', '*.b.*'], ack_policy: 'all' },
  last: { filter_subject: '*.*.*', deliver_policy: 'last_per_subject' },
};

/** The streams `ONE` and `MANY` get the same. In `MANY` each consumer has ten idle neighbours with its filters. */
async function compareWithLoners(world: ApiWorld, storage: string): Promise<void> {
  const below = (limit: number): number => world.platform.random.below(limit);
  const both = <T>(act: (stream: string) => Promise<T>) => Promise.all(['ONE', 'MANY'].map(act));
  const limits = { max_msgs: 60, allow_rollup_hdrs: true, storage };
  await both((name) =>
    world.ask(`STREAM.CREATE.${name}`, { name, subjects: [`${name}.>`], ...limits }),
  );
  const publish = async (): Promise<void> => {
    const burst = numbers(1 + below(30)).map(() => `${'abc'[below(3)]}.${below(8)}`);
    const header = below(4) === 0 ? 'Nats-Rollup: sub' : undefined;
    await both((s) => Promise.all(burst.map((one) => world.publish(`${s}.${one}`, 'x', header))));
  };
  await publish();
  await publish();
  for (const [name, config] of Object.entries(kinds)) {
    const long = { ...config, ack_wait: 3600e9 };
    await both(async (s) => assert.equal((await create(world, s, name, long)).error, undefined));
    for (const n of numbers(10)) await create(world, 'MANY', `${name}${n}`, long);
  }
  const pull = async (): Promise<void> => {
    const name = Object.keys(kinds)[below(4)];
    const answers = numbers(1 + below(6)).map(() => ['', '', '+ACK', '-NAK'][below(4)]!);
    await both(async (stream) => {
      const replies: string[] = [];
      const sub = world.client.subscribe(`in.${stream}`, (_s, reply) => void replies.push(reply));
      const body = Buffer.from(JSON.stringify({ batch: answers.length, no_wait: true }));
      const next = `$JS.API.CONSUMER.MSG.NEXT.${stream}.${name}`;
      world.client.publish(next, body, { reply: `in.${stream}` });
      await world.sleep(100);
      world.client.unsubscribe(sub);
      for (const [i, reply] of replies.entries())
        if (reply !== '' && answers[i]) await world.request(reply, Buffer.from(answers[i]));
    });
  };
  const purge = async (): Promise<void> => {
    const [tail, keep] = [['>', 'a.*', 'b.3'][below(3)], below(20)];
    await both((s) => world.ask(`STREAM.PURGE.${s}`, { filter: `${s}.${tail}`, keep }));
  };
  for (const step of numbers(120)) {
    await [publish, publish, pull, pull, pull, purge][below(6)]!();
    for (const name of Object.keys(kinds)) {
      const [alone, amongMany] = await both(async (stream) => {
        const info = await world.ask(`CONSUMER.INFO.${stream}.${name}`);
        const { num_pending, num_ack_pending, num_redelivered, delivered, ack_floor } = info;
        const places = [delivered?.stream_seq, ack_floor?.stream_seq, ack_floor?.consumer_seq];
        return { num_pending, num_ack_pending, num_redelivered, places };
      });
      assert.deepEqual(amongMany, alone, `${name} after step ${step}`);
    }
  }
}

test('many filters enter and leave the index in pieces, and keep messages only in between', (t) =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'], retention: 'interest' });
    const inserted = countCalls(t, world.platform.time, Sublist, 'insert');
    const removed = countCalls(t, world.platform.time, Sublist, 'remove');
    const messages = async () => (await world.ask('STREAM.INFO.S')).state?.messages;
    await create(world, 'S', 'c', { filter_subjects: numbers(20_000).map((n) => `s.${n}`) });
    await world.publish('s.19999');
    assert.equal(await messages(), 1);
    await world.ask('CONSUMER.DELETE.S.c');
    await world.publish('s.19999');
    await world.sleep(1000);
    assert.equal(await messages(), 0);
    for (const calls of [inserted, removed])
      assert.ok(calls.all >= 20_000 && calls.most < 2000, JSON.stringify(calls));
  }));
