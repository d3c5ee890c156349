import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simPlatform } from '../sim/sim.ts';
import { removeTree } from './read-if-there.ts';

const target = { buffer: Buffer.alloc(128), headroom: 0, capacity: 64 };

test('Windows: a directory is removed once nobody reads a file in it', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { disk, time } = simPlatform(seed, target);
    disk.runOn('win32');
    await time.runUntil(disk.mkdir('/a/b', { recursive: true }));
    for (const path of ['/a/1', '/a/b/2']) await time.runUntil(disk.writeFile(path, 'text'));
    const reader = await time.runUntil(disk.open('/a/b/2', 'r'));
    time.after(50, () => void reader.close());
    await time.runUntil(removeTree(disk, '/a'));
    assert.ok(!disk.existsSync('/a'), `seed ${seed}`);
  }
});
