/** What a start may believe of the files that describe the blocks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diskOfProcess } from '../../platform/files/disk-of-process.ts';
import { openCommitter } from '../commit/open-committer.ts';
import { blockBytesMax, folder, total, World } from '../test-support/large-stream.ts';
import { withSizes } from '../test-support/shrink-sizes.ts';
import { msg } from '../test-support/store-testing.ts';

for (const hasCompanion of [true, false]) {
  test(`a delete between two equal records outdates index.db, companion: ${hasCompanion}`, () =>
    World.run({}, async (world) => {
      world.store.stageRemove(total, 'delete');
      await world.restart('stop');
      world.store.stageRemove(7, 'delete');
      await world.store.settled();
      // This is the first step of compacting the block that has the last sequence.
      await world.store['parts'].life.keepPosition();
      await world.restart(
        'kill',
        () => hasCompanion || world.platform.disk.unlinkSync(`${folder}/tnatsd.db`),
      );
      assert.equal(world.store.state().msgs, total - 2);
    }));
}

test('indexes are discarded after another program, also if the first start is killed before it opens the stream', () =>
  World.run({}, async (world) => {
    await world.restart('stop', async () => {
      world.platform.disk.unlinkSync(`${folder}/tnatsd.db`);
      const process = diskOfProcess(world.platform.disk);
      const parts = { ...world.platform, disk: process.disk, directory: '/js', syncIntervalMs: 0 };
      const committer = await openCommitter({ ...parts, mode: 'always' });
      committer.enlist({
        collect: (batch) => batch.replace('other', Buffer.of(1)),
        onCommitted() {},
        onFailed() {},
      });
      await committer.settled();
      process.kill();
    });
    assert.deepEqual([world.committer.afterCrash, world.indexes], [true, []]);
  }));

test('deletes hold after the last block of index.db has grown and shrunk to the same length', () =>
  withSizes({ changesPerIndex: 6000 }, () =>
    World.run({}, async (world) => {
      // Its record is as long as two tombstones.
      world.store.stage(msg('x.y', '.'.repeat(27)));
      world.store.stage(msg('x.z', 'kept'));
      await world.restart('stop');
      const { core, maintenance } = world.store['parts'];
      const block = core.blocks.at(-1)!;
      const { size } = block;
      for (const sequence of [7, 8, total + 1]) world.store.stageRemove(sequence, 'delete');
      await world.store.settled();
      world.store.stage(msg('x.z', '.'.repeat(blockBytesMax)));
      await world.store.settled();
      await maintenance.rewrite(block);
      assert.equal(block.size, size);
      await world.restart('kill');
      assert.deepEqual([world.store.state().msgs, world.store.countOf('x.y')], [total, 0]);
    }),
  ));
