/** What a start may believe of the files that describe the blocks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diskOfProcess } from '../../platform/files/disk-of-process.ts';
import { openCommitter } from '../commit/open-committer.ts';
import { folder, total, World } from '../test-support/large-stream.ts';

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
