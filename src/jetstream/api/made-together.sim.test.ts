/** Streams that are made side by side, by clients that do not wait for each other. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiWorld } from '../test-support/api-world.ts';

const create = (world: ApiWorld, name: string, more: object = {}) =>
  world.ask(`STREAM.CREATE.${name}`, { name, subjects: [`${name}.>`], ...more });

test('streams of different names share what makes them durable', () =>
  new ApiWorld(1).run(async (world) => {
    const { clock } = world.platform;
    const time = async (work: () => Promise<unknown>): Promise<number> => {
      const began = clock.monotonicMs();
      await work();
      return clock.monotonicMs() - began;
    };
    await create(world, 'FIRST');
    const one = await time(() => create(world, 'ONE'));
    const names = Array.from({ length: 100 }, (_, i) => `S${i}`);
    const many = await time(() => Promise.all(names.map((name) => create(world, name))));
    assert.ok(many < 30 * one, `one takes ${one} ms, a hundred ${many}`);
    assert.equal((await world.ask('STREAM.NAMES')).total, 102);
  }));

test('two that are made together cannot have the same subjects, name or bytes', () =>
  new ApiWorld(2).run(async (world) => {
    const [first, second] = await Promise.all([
      create(world, 'A', { subjects: ['same'] }),
      create(world, 'B', { subjects: ['same'] }),
    ]);
    assert.equal(first.error, undefined);
    assert.equal(second.error?.err_code, 10065);
    const [made, found] = await Promise.all([create(world, 'C'), create(world, 'C')]);
    assert.equal(found.created, made.created);
    const half = 0.6 * world.js.maxStore;
    const large = await Promise.all(
      ['D', 'E'].map((name) => create(world, name, { max_bytes: half })),
    );
    assert.deepEqual(
      large.map(({ error }) => error?.err_code),
      [undefined, 10047],
    );
  }));

test('a consumer waits for its stream, which was asked for just before', () =>
  new ApiWorld(3).run(async (world) => {
    const config = { durable_name: 'c', ack_policy: 'explicit' };
    const [, consumer] = await Promise.all([
      create(world, 'S'),
      world.ask('CONSUMER.CREATE.S.c', { stream_name: 'S', config }),
    ]);
    assert.equal(consumer.error, undefined);
  }));

test('deletions of messages share their syncs, and each message is deleted once', () =>
  new ApiWorld(4).run(async (world) => {
    const { clock } = world.platform;
    const remove = (seq: number) => world.ask('STREAM.MSG.DELETE.S', { seq, no_erase: true });
    await create(world, 'S');
    for (let i = 0; i < 102; i++) await world.publish('S.x');
    const began = clock.monotonicMs();
    await remove(101);
    const one = clock.monotonicMs() - began;
    const answers = await Promise.all(
      [1, ...Array.from({ length: 100 }, (_, i) => i + 1)].map(remove),
    );
    assert.ok(clock.monotonicMs() - began < 20 * one);
    assert.equal(answers.filter(({ success }) => success).length, 100);
    await world.crash();
    assert.equal((await world.ask('STREAM.INFO.S')).state?.messages, 1);
  }));

test('purges by subject share their syncs, and keep their order among other changes', () =>
  new ApiWorld(5).run(async (world) => {
    const { clock } = world.platform;
    const purge = (filter?: string) => world.ask('STREAM.PURGE.S', { filter });
    await create(world, 'S');
    for (let i = 0; i < 110; i++) await world.publish(`S.${i}`);
    const began = clock.monotonicMs();
    await purge('S.100');
    const one = clock.monotonicMs() - began;
    const answers = await Promise.all([
      purge('S.0'),
      ...Array.from({ length: 100 }, (_, i) => purge(`S.${i}`)),
    ]);
    assert.ok(clock.monotonicMs() - began < 20 * one);
    assert.deepEqual(
      answers.map(({ purged }) => purged),
      [1, 0, ...Array(99).fill(1)],
    );

    const config = { durable_name: 'c', ack_policy: 'explicit' };
    const [, consumer, , rest] = await Promise.all([
      purge('S.101'),
      world.ask('CONSUMER.CREATE.S.c', { stream_name: 'S', config }),
      purge('S.102'),
      purge(),
    ]);
    assert.deepEqual([consumer.num_pending, rest.purged], [8, 7]);
    await world.crash();
    assert.equal((await world.ask('STREAM.INFO.S')).state?.messages, 0);
  }));
