/** What crash.sim.test.ts shows by lot, once by hand: where large appends go, and what becomes of those that failed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommitWorld, storeDirectory } from '../test-support/commit-world.ts';
import { journalDirectoryName } from './open-committer.ts';

const rules = { largeAppendBytes: 1000 };
const large = 'x'.repeat(5000);

function journalHas(world: CommitWorld, text: string): boolean {
  return world
    .journalFiles()
    .some((name) => world.content(`${journalDirectoryName}/${name}`).includes(text));
}

test('a large append is in its file when it is committed, and not in the journal', () =>
  new CommitWorld(1).run(async (world) => {
    const committer = await world.open('always', rules);
    const writer = world.writer(committer);
    writer.write('a/1.blk', 0, 'small');
    writer.write('a/2.blk', 0, large);
    await writer.committed();
    assert.equal(world.content('a/2.blk'), large);
    assert.ok(journalHas(world, 'small'));
    assert.ok(!journalHas(world, 'xxxx'));
    world.crash();
    await world.open('always', rules);
    assert.equal(world.content('a/1.blk'), 'small');
    assert.equal(world.content('a/2.blk'), large);
    assert.deepEqual(world.log, []);
  }));

test('what overwrites something goes through the journal, however large', () =>
  new CommitWorld(2).run(async (world) => {
    const writer = world.writer(await world.open('always', rules));
    writer.write('a/1.blk', 0, 'y'.repeat(5000));
    await writer.committed();
    writer.write('a/1.blk', 100, large);
    await writer.committed();
    assert.ok(journalHas(world, 'xxxx'));
  }));

test('a large append whose group failed is cut off again, at once and after a crash', async () => {
  for (const crash of [false, true]) {
    await new CommitWorld(3).run(async (world) => {
      const committer = await world.open('always', rules);
      const writer = world.writer(committer);
      writer.write('a/1.blk', 0, `${large}!`);
      await writer.committed();
      world.platform.disk.fail('write', 'EIO', { path: '.journal' });
      writer.write('a/1.blk', 5001, large);
      await assert.rejects(writer.committed(), { code: 'EIO' });
      assert.equal(world.content('a/1.blk').length, 10_001);
      if (crash) {
        world.crash();
        await world.open('always', rules);
      } else await committer.close();
      assert.equal(world.content('a/1.blk'), `${large}!`);
    });
  }
});

test('a new file is announced with the group before, when much is expected for it', () =>
  new CommitWorld(5).run(async (world) => {
    const committer = await world.open('always', rules);
    const writer = world.writer(committer);
    committer.file('a/2.blk').expectAppends?.(5000);
    await world.sleep(1000);
    writer.write('a/1.blk', 0, large);
    await writer.committed();
    assert.ok(journalHas(world, 'a/2.blk'));
    world.platform.disk.fail('write', 'EIO', { path: '.journal' });
    writer.write('a/2.blk', 0, large);
    await assert.rejects(writer.committed(), { code: 'EIO' });
    assert.equal(world.content('a/2.blk').length, 5000);
    world.crash();
    await world.open('always', rules);
    assert.equal(world.content('a/2.blk'), '');
  }));

test('a file that lost what the journal knows of is reported', () =>
  new CommitWorld(4).run(async (world) => {
    const writer = world.writer(await world.open('always', rules));
    writer.write('a/1.blk', 0, large);
    await writer.committed();
    world.crash();
    world.platform.disk.writeFileSync(`${storeDirectory}/a/1.blk`, 'x');
    await world.open('always', rules);
    assert.deepEqual(world.log, ['JetStream store: a/1.blk is shorter than the journal says']);
  }));
