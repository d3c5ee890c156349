import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sequencesOf, total, World } from '../test-support/large-stream.ts';
import { msg } from '../test-support/store-testing.ts';

function planOf(world: World, filters: string[], from = 1) {
  const { reader } = world.store['parts'];
  const plan = reader.indexes.plans.choose(reader.filterSets.of(filters), from);
  if (plan.sequences !== undefined) return Array.from(plan.sequences);
  return `blocks ${plan.firstBlock} to ${plan.lastBlock}`;
}

async function add(world: World, subjects: string[]): Promise<void> {
  for (const subject of subjects) {
    const sequence = world.store.stagedLastSequence + 1;
    world.store.stage(msg(subject, `value ${sequence};`.padEnd(1000, '.')));
  }
  await world.store.settled();
}

const times = (count: number, subject: string): string[] => Array(count).fill(subject);

test('each kind of filter gets its source of matches', () =>
  World.run({}, async (world) => {
    await add(world, ['k.a', 'k.b', 'k.a', ...times(20, 'often.a'), ...times(1500, 'other')]);
    const cases: [string[], number[] | string][] = [
      [['>'], 'blocks 0 to Infinity'],
      [['k.a'], [total + 1, total + 3]],
      [['k.*'], [total + 1, total + 2, total + 3]],
      [['k.b', 'missing'], [total + 2]],
      [['missing'], []],
      [['missing.*'], []],
      // These subjects have too many messages for the table to know them all.
      [['often.a'], 'blocks 40 to 40'],
      [['often.*', 'k.*'], 'blocks 40 to 40'],
      [['d.*.state'], 'blocks 0 to Infinity'],
    ];
    for (const [filters, expected] of cases)
      assert.deepEqual(planOf(world, filters), expected, filters.join(' '));
  }));

test('a reader at the end of the stream needs a plan only for messages that are not in the cache', () =>
  World.run({}, async (world) => {
    await add(world, ['k.a', ...times(20, 'other')]);
    assert.equal(planOf(world, ['k.*'], total + 1), 'blocks 0 to Infinity');
    await world.restart('stop');
    world.coolDown();
    assert.deepEqual(planOf(world, ['k.*'], total - 200), [total + 1]);
  }));

test('a reader finds the messages that came after its plan was made, and not those that went', () =>
  World.run({}, async (world) => {
    await add(world, ['k.a', 'k.b']);
    const [listed, ranged] = [['k.*'], ['d.7.*', 'k.*']];
    assert.deepEqual(await world.read(...listed), [total + 1, total + 2]);
    assert.deepEqual(await world.read(...ranged), [...sequencesOf(7), total + 1, total + 2]);
    await add(world, [...times(1500, 'other'), 'k.c', ...times(1500, 'other')]);
    world.store.stageRemove(total + 1, 'delete');
    await world.store.settled();
    await world.store.maintain();
    world.coolDown();
    assert.deepEqual(await world.read(...listed), [total + 2, total + 1503]);
    assert.deepEqual(await world.read(...ranged), [...sequencesOf(7), total + 2, total + 1503]);
  }));
