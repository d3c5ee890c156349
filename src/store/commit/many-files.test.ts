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

/** Resolves with the time from the start of a checkpoint of 400 files until their directory is synced, which comes last. */
async function checkpointMs(closes: boolean): Promise<number> {
  let tookMs = 0;
  await new CommitWorld(1).run(async (world) => {
    const { disk, clock } = world.platform;
    const committer = await world.open('always');
    const writer = world.writer(committer);
    for (let i = 0; i < 400; i++) writer.write(`a/${i}.blk`, 0, 'x');
    await writer.committed();
    await world.sleep(5001);
    const beganMs = clock.monotonicMs();
    const syncDirectory = disk.syncDirectory.bind(disk);
    disk.syncDirectory = (path) => {
      if (path.endsWith('/a')) tookMs = clock.monotonicMs() - beganMs;
      return syncDirectory(path);
    };
    await (closes ? committer.close() : world.sleep(3000));
  });
  return tookMs;
}

test('a checkpoint of many files is spread over time, unless something waits for it', async () => {
  const [pacedMs, hurriedMs] = [await checkpointMs(false), await checkpointMs(true)];
  assert.ok(pacedMs > 950 && pacedMs < 1500, `${pacedMs} ms`);
  assert.ok(hurriedMs > 0 && hurriedMs < 800, `${hurriedMs} ms`);
});
