/** Each case plants a bug that would cut the journal too early. It must be logged, and no committed byte may be lost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommitWorld, storeDirectory } from '../test-support/commit-world.ts';
import type { BatchCommitter } from './batch-committer.ts';
import { commitAlone } from './commit-alone.ts';

const forgetFiles = (committer: BatchCommitter): void => {
  committer['files'].touch = () => {};
};

const forgetEnds = (committer: BatchCommitter): void => {
  for (const segment of committer['journal']['filled']) segment.lastSequence = 0;
};

const cases = [
  ['a checkpoint overlooks a file', 'always', 20_000, forgetFiles],
  ['a full journal overlooks a file between two syncs', 'interval', 20_000, forgetFiles],
  ['a segment has a wrong end', 'always', 1e9, forgetEnds],
] as const;

for (const [name, mode, journalBytesMax, sabotage] of cases) {
  test(`a failed assertion keeps the journal: ${name}`, () =>
    new CommitWorld(1).run(async (world) => {
      const committer = await world.open(mode, { segmentBytes: 16_384, journalBytesMax });
      const file = committer.file('a/file');
      file.writeLazily?.();
      const content = world.random.bytes(40);
      for (const [at, byte] of content.entries()) {
        sabotage(committer as BatchCommitter);
        await commitAlone(committer, (batch) => batch.write(file, at, Buffer.of(byte)));
      }
      world.kill();
      await world.open(mode);
      assert.deepEqual(world.platform.disk.readFileSync(`${storeDirectory}/a/file`), content);
      assert.match(world.log.join(), /assertion failed/);
    }));
}
