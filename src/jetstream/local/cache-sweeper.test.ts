import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CacheSweeper } from './cache-sweeper.ts';

test('memory is released when a load has ended, and once more after the Raft snapshots', () => {
  const releases: number[] = [];
  let round = 0;
  const sweeper = new CacheSweeper({
    blocks: {
      sweep: () => (round <= 3 ? 30 << 20 : 0),
      unpinnedBytes: () => (round < 3 ? 30 << 20 : 0),
    },
    objects: { sweep: () => 0 },
    releaseMemory: () => void releases.push(round),
  });
  for (; round < 30; round++) sweeper.sweep();
  assert.deepEqual(releases, [3, 9]);
});
