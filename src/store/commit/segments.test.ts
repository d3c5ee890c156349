import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FileHandle } from '../../platform/disk.ts';
import { StagedWrites } from '../raft/staged-writes.ts';
import { CommitWorld } from '../test-support/commit-world.ts';

const segmentBytes = 4 << 20;

/** Commits batches with a pause between them. Resolves with the bytes that the last sync of each new segment had to write. */
function unsyncedBytes(batchBytes: number, pauseMs: number): Promise<number[]> {
  return new CommitWorld(1).run(async (world) => {
    const unsynced: number[] = [];
    const counted = (handle: FileHandle): FileHandle => {
      let bytes = 0;
      const [write, sync] = [handle.write.bind(handle), handle.sync.bind(handle)];
      handle.write = (...args) => {
        bytes += args[2];
        return write(...args);
      };
      handle.sync = () => {
        unsynced.push(bytes);
        return sync();
      };
      return handle;
    };
    const { disk } = world.platform;
    const open = disk.open.bind(disk);
    const committer = await world.open('always', { segmentBytes, journalBytesMax: 1 << 30 });
    disk.open = async (path, mode) =>
      path.endsWith('.journal') ? counted(await open(path, mode)) : open(path, mode);
    const writes = new StagedWrites(committer, world.platform.timers);
    for (let sum = 0; sum < 2 * segmentBytes; sum += batchBytes) {
      writes.add((batch) => batch.note('key', Buffer.alloc(batchBytes)));
      await writes.settled();
      await world.sleep(pauseMs);
    }
    await world.sleep(100);
    return unsynced;
  });
}

test('a segment that is made in advance leaves nothing for one long sync', async () => {
  const unsynced = await unsyncedBytes(64 << 10, 20);
  assert.ok(unsynced.length >= 2);
  assert.deepEqual(new Set(unsynced), new Set([0]));
});

test('a segment that the journal needs now is not synced piece by piece', async () => {
  const [first = 0] = await unsyncedBytes(600 << 10, 0);
  assert.ok(first > segmentBytes / 2, `${first} bytes`);
});
