import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storeSizes } from '../sizes.ts';
import { ChurnWorld } from '../test-support/churn-world.ts';

async function repeat(world: ChurnWorld, count: number, step: (i: number) => void): Promise<void> {
  for (let i = 1; i <= count; i++) {
    step(i);
    if (i % 20 === 0) await world.commit();
  }
}

const ackOld = (world: ChurnWorld, sequence: number): void =>
  assert.ok(sequence <= 100 || world.store.stageRemove(sequence - 100, 'ack'));

for (const [name, config] of [
  ['only grows', {}],
  ['has a limit', { maxMsgs: 300 }],
  ['is a work queue whose jobs end in order', { retention: 'workqueue' }],
] as const) {
  test(`a stream that ${name} is neither compacted nor paused`, () =>
    ChurnWorld.play(1, async (world) => {
      await world.open(config);
      // The first thorough round comes a second after the start.
      world.put('a', 200);
      await world.sleep(2000);
      await repeat(world, 380, () => {
        const sequence = world.put('a', 1000);
        if ('retention' in config) ackOld(world, sequence - 1);
      });
      assert.deepEqual([world.rewrittenBytes, world.pauses], [0, 0]);
    }));
}

test('the dead space of a large purge is freed without pausing a slower publisher', () =>
  ChurnWorld.play(1, async (world) => {
    await world.open({});
    await repeat(world, 1000, (i) => world.put(i % 10 === 0 ? 'kept' : 'purged', 500));
    await world.sleep(2000);
    await world.store.purge({ filter: 'purged', below: 0, keep: 0 });
    for (let i = 0; i < 100; i++) {
      await world.sleep(20);
      world.put('kept', 100);
      await world.commit();
    }
    assert.equal(world.pauses, 0);
    const dead = world.fileBytes('.blk') - world.store.state().bytes;
    assert.ok(dead <= storeSizes.deadBytes + 2 * world.blockBytesMax, `${dead} dead bytes`);
  }));

test('tombstones go when the records that they remove have gone', () =>
  ChurnWorld.play(1, async (world) => {
    await world.open({ retention: 'workqueue' });
    await repeat(world, 2000, () => world.put('job', 10));
    await repeat(world, 2000, (i) => i % 100 === 0 || world.store.stageRemove(i, 'ack'));
    await repeat(world, 40, () => world.put('large', 1000));
    await world.store.maintain();
    assert.ok(world.fileBytes('.blk') < world.store.state().bytes + world.blockBytesMax);
    await world.reopen('by a power cut');
  }));

for (const [code, waitMs] of [
  ['ENOSPC', 3000],
  ['EIO', 250_000],
] as const) {
  test(`a compaction that has failed with ${code} is tried again`, () =>
    ChurnWorld.play(
      1,
      async (world) => {
        const { disk } = world.platform;
        await world.open({ maxMsgsPerSubject: 1 });
        disk.fail('write', code, { path: '.new', times: Number.POSITIVE_INFINITY });
        await repeat(world, 400, (i) => world.put(i % 20 === 0 ? `lasting.${i}` : 'key', 500));
        await world.sleep(2000);
        assert.ok(world.fileBytes('.blk') > 200_000);
        disk.clearFaults();
        await world.sleep(waitMs);
        assert.ok(world.fileBytes('.blk') < 40_000);
      },
      2 * waitMs + 10_000,
    ));
}
