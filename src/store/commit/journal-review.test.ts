/** Faults during the start that finds another server's changes. test/stores/unfolded-journal.interop.test.ts has the real one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { removeTree } from '../../platform/files/read-if-there.ts';
import { replaceFile } from '../../platform/files/replace-file.ts';
import { CommitWorld, storeDirectory } from '../test-support/commit-world.ts';
import { commitAlone } from './commit-alone.ts';

const changed = ['A/streams/CHANGED', 'SYS/_js_/GROUP'];
const same = 'A/streams/SAME';
const blockOf = (folder: string): string => `${storeDirectory}/${folder}/msgs/1.blk`;

async function crashAndChange(world: CommitWorld): Promise<void> {
  const { disk } = world.platform;
  const committer = await world.open('always');
  for (const folder of [...changed, same]) {
    await committer.makeDirectory(`${folder}/msgs`);
    const file = committer.file(`${folder}/msgs/1.blk`);
    await commitAlone(committer, (batch) => batch.write(file, 0, Buffer.from('ours')));
  }
  world.kill();
  await removeTree(disk, `${storeDirectory}/.snap-staging`);
  await disk.syncDirectory(storeDirectory);
  for (const folder of changed)
    await replaceFile(disk, blockOf(folder), Buffer.from('theirs'), 0o600);
}

async function assertNothingLost(world: CommitWorld): Promise<void> {
  const { disk } = world.platform;
  await world.open('always');
  assert.equal(disk.readFileSync(blockOf(same)).toString(), 'ours');
  for (const folder of changed) {
    assert.equal(disk.readFileSync(blockOf(folder)).toString(), 'theirs');
    assert.ok(
      disk
        .readFileSync(`${storeDirectory}.quarantine/${folder}/unapplied.journal`)
        .includes('ours'),
    );
  }
}

test('a power cut at any step of that start loses the data of neither server', async () => {
  for (let step = 1, isOpen = false; !isOpen; step++) {
    isOpen = await new CommitWorld(step).run(async (world) => {
      await crashAndChange(world);
      let left = step;
      world.onOperation = () => --left > 0;
      void world.open('always');
      await world.sleep(60_000);
      world.crash();
      world.onOperation = () => true;
      await assertNothingLost(world);
      return left > 0;
    });
  }
});

test('that start is refused on a full disk, and succeeds when there is room', () =>
  new CommitWorld(1).run(async (world) => {
    await crashAndChange(world);
    world.platform.disk.capacityBytes = 0;
    await assert.rejects(world.open('always'), /another server has/);
    world.kill();
    world.healDisk();
    await assertNothingLost(world);
  }));
