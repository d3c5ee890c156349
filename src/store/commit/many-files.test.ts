import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommitWorld } from '../test-support/commit-world.ts';

for (const afterMs of [0, 25, 5010, 5100]) {
  test(`hundreds of files outlast a power cut ${afterMs} ms after their commit`, async () => {
    await new CommitWorld(afterMs + 1).run(async (world) => {
      const files = [...Array(150).keys()];
      const writer = world.writer(await world.open('always'));
      for (const i of files) {
        writer.write(`a/${i}.blk`, 0, `written ${i}`);
        writer.replace(`b/${i}.dat`, `replaced ${i}`);
      }
      await writer.committed();
      await world.sleep(afterMs);
      world.crash();
      world.platform.disk.handlesMax = 8;
      await world.open('always');
      world.crash();
      for (const i of files) {
        assert.equal(world.content(`a/${i}.blk`), `written ${i}`);
        assert.equal(world.content(`b/${i}.dat`), `replaced ${i}`);
      }
    });
  });
}
