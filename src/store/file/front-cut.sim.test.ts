/** Removals from the front of a large stream: what they cost, and what a full disk or a crash makes of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StoreListener } from '../stream-store.ts';
import { folder, sequencesOf, total, World } from '../test-support/large-stream.ts';
import { withSizes } from '../test-support/shrink-sizes.ts';
import { msg } from '../test-support/store-testing.ts';

/** The blocks have 500 messages. `cuts` gets the last sequence of each cut. */
function withCuts(play: (world: World, cuts: number[]) => Promise<void>): Promise<void> {
  return withSizes({ cutMsgsMin: 20 }, () =>
    World.run({}, (world) => {
      const cuts: number[] = [];
      (world.listener as StoreListener).onCut = (through) => void cuts.push(through);
      return play(world, cuts);
    }),
  );
}

async function assertBeginsAt(world: World, first: number): Promise<void> {
  const { firstSequence, msgs, numSubjects } = world.store.state();
  const left = total - first + 1;
  assert.deepEqual([firstSequence, msgs, numSubjects], [first, left, Math.min(left, 1000)]);
  const expected = sequencesOf(998).filter((one) => one >= first);
  assert.deepEqual(await world.read('d.998.state'), expected);
  assert.equal(world.store.countOf('d.998.state'), expected.length);
  assert.deepEqual(world.listener.damage, []);
}

/** As if nats-server had to rebuild the state from the blocks alone. */
function keepOnlyBlocks({ platform: { disk } }: World): void {
  for (const name of disk.filesBelow(folder)) if (!name.endsWith('.blk')) disk.unlinkSync(name);
}

for (const filter of ['', 'd.>']) {
  test(`a purge of "${filter}" that keeps few messages is one step`, () =>
    withCuts(async (world, cuts) => {
      assert.equal(await world.store.purge({ filter, below: 0, keep: 700 }), total - 700);
      assert.deepEqual([cuts, world.listener.removed], [[total - 700], []]);
      await assertBeginsAt(world, total - 699);
    }));
}

test('a purge that keeps most messages takes a step for each block, and reads no messages', () =>
  withCuts(async (world, cuts) => {
    assert.equal(await world.store.purge({ filter: '', below: 2300, keep: 0 }), 2299);
    assert.deepEqual([cuts.length, world.listener.removed], [5, []]);
    world.assertReadLittle();
    await assertBeginsAt(world, 2300);
  }));

test('lowered limits remove whole blocks too', () =>
  withCuts(async (world) => {
    const { store } = world;
    await store.updateConfig({ ...store.config, maxMsgs: 15_300 });
    await assertBeginsAt(world, 4701);
    await store.updateConfig({ ...store.config, maxBytes: 1e6 });
    assert.ok(store.usedBytes <= 1e6 && store.usedBytes > 1e6 - 1100);
    assert.ok(world.listener.removed.length < 520);
  }));

for (const how of ['stop', 'kill'] as const) {
  test(`the purged messages leave the blocks, also after a ${how} right behind the purge`, () =>
    withCuts(async (world) => {
      await world.store.purge({ filter: '', below: 1100, keep: 0 });
      if (how === 'kill') await world.restart(how, () => world.platform.disk.crash());
      await world.restart('stop', () => keepOnlyBlocks(world));
      assert.equal(world.committer.afterCrash, false);
      await assertBeginsAt(world, 1100);
    }));
}

test('on a full disk, a purge that frees nothing leaves the reserve to one that does', () =>
  withCuts(async (world) => {
    const { store, committer } = world;
    const { disk } = world.platform;
    for (let n = 0; n < 24_000; n++) store.stage(msg(`small.${n % 2}`, ''));
    await store.settled();
    await world.sleep(20_000);
    disk.capacityBytes = disk.usedBytes;
    while (committer.refusal === undefined) {
      store.stage(msg('filler', ''.padEnd(100_000)));
      await store.settled().catch(() => {});
      await world.sleep(100);
    }
    await assert.rejects(store.purge({ filter: 'small.1', below: 0, keep: 0 }), /ENOSPC/);
    await store.purge({ filter: '', below: 0, keep: 3 });
    await world.sleep(3000);
    assert.deepEqual([store.state().msgs, committer.refusal], [3, undefined]);
  }));

test('a lowered limit for each subject is one pass, and later messages search for nothing', () =>
  World.run({}, async (world) => {
    const { store } = world;
    await store.updateConfig({ ...store.config, maxMsgsPerSubject: 5 });
    await store.settled();
    const removed = world.listener.removed.map(([sequence]) => sequence);
    assert.deepEqual(
      removed,
      Array.from({ length: 15_000 }, (_, i) => i + 1),
    );
    await assertBeginsAt(world, 15_001);
    world.coolDown();
    store.stage(msg('d.500.state', 'new'));
    assert.equal(store.isEnforcing, false);
  }));

test("a purge of a replica's log is completed after read errors, also across a clean shutdown", () =>
  World.run({}, async (world) => {
    const { disk } = world.platform;
    await world.sleep(20_000);
    disk.fail('read', 'EIO', { path: '/msgs/10.', times: 1e9 });
    await assert.rejects(
      world.store.purge({ filter: 'd.*.state', below: 9001, keep: 0, onLagging: () => {} }),
    );
    await world.restart('stop', () => disk.clearFaults());
    await assertBeginsAt(world, 9001);
  }));

test('a rollup of everything removes nothing if its message was not stored', () =>
  World.run({}, async (world) => {
    const { store } = world;
    await world.sleep(20_000);
    world.platform.disk.costMs.read = 100;
    store.stageRemove(5, 'delete', true);
    const rollup = store.purge({ filter: '', below: 0, keep: 0, isRollup: true });
    store.stage(msg('sum', 'x'));
    world.platform.disk.fail('write', 'EIO', { path: '.journal' });
    await assert.rejects(rollup);
    await world.sleep(20_000);
    assert.equal(store.state().msgs, total);
  }));
