/** A power cut after the disk has failed to delete some of the blocks that a purge has emptied. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SimDisk } from '../../platform/sim/sim-disk.ts';
import { folder, World } from '../test-support/large-stream.ts';
import { msg } from '../test-support/store-testing.ts';

async function purgeAndCutPower(world: World, fail: (disk: SimDisk) => void): Promise<void> {
  const { disk } = world.platform;
  await world.open();
  for (let n = 1; n <= 100; n++) {
    world.store.stage(msg('a', 'x'.repeat(1000)));
    if (n % 5 === 0) await world.store.settled();
  }
  await world.sleep(500);
  fail(disk);
  await world.store.purge({ filter: '', below: 95, keep: 0 });
  await world.sleep(500);
  await world.restart('kill', () => {
    disk.crash();
    disk.clearFaults();
  });
  assert.deepEqual([world.listener.damage, world.store.state().msgs], [[], 6]);
}

const faults: Record<string, (disk: SimDisk) => void> = {
  'the first block stays': (disk) => disk.fail('unlink', 'EIO', { path: '/1.blk', times: 99 }),
  'a later block stays': (disk) => disk.fail('unlink', 'EIO', { path: '/3.blk', times: 99 }),
  'the directory is not synced': (disk) =>
    disk.fail('syncDirectory', 'EIO', { path: folder, times: 99 }),
};

for (const [name, fail] of Object.entries(faults)) {
  test(`no damage is reported when ${name}`, async () => {
    for (let seed = 1; seed <= 12; seed++) {
      const world = new World({ blockBytes: 20_000 }, seed);
      await world.platform.time.runUntil(purgeAndCutPower(world, fail), 1e9);
    }
  });
}
