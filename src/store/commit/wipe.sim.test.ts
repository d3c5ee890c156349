/** A wipe takes old batches out of all segments, also out of those that were used again, and loses nothing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wipeDelayMs } from '../committer.ts';
import { CommitWorld } from '../test-support/commit-world.ts';
import { journalDirectoryName } from './open-committer.ts';

const rules = { segmentBytes: 16_384, journalBytesMax: 40_000 };

const segmentsWithSecret = (world: CommitWorld): string[] =>
  world
    .journalFiles()
    .filter((name) => world.content(`${journalDirectoryName}/${name}`).includes('secret'));

/** Several segments have the secret when the wipe is asked for. */
async function fill(world: CommitWorld, mode: 'always' | 'interval') {
  const committer = await world.open(mode, rules);
  const writer = world.writer(committer);
  for (let n = 0; n < 30; n++) {
    // Later small batches do not reach so far into their pages.
    writer.write('a/1.blk', 0, (n < 29 ? 'secret' : 'erased').padStart(2000));
    await writer.committed();
    await world.sleep(5);
  }
  assert.ok(segmentsWithSecret(world).length > 2);
  committer.wipeSoon?.();
  return writer;
}

for (const mode of ['always', 'interval'] as const) {
  test(`a crash at each step of a busy wipe loses nothing: ${mode}`, async () => {
    for (let step = 0, isWiped = false; !isWiped; step += 3) {
      assert.ok(step < 500, 'the wipe ends');
      await new CommitWorld(step).run(async (world) => {
        const writer = await fill(world, mode);
        await world.sleep(wipeDelayMs - 1);
        let [steps, confirmed] = [0, ''];
        const { promise: reached, resolve } = Promise.withResolvers<void>();
        world.onOperation = () => {
          if (steps === step) resolve();
          return steps++ < step;
        };
        void (async () => {
          for (; ; confirmed += 'x') {
            writer.write('b/1.blk', confirmed.length, 'x');
            await writer.committed();
          }
        })();
        await reached;
        isWiped = segmentsWithSecret(world).length === 0;
        if (mode === 'always') world.crash();
        else world.kill();
        world.onOperation = () => true;
        await world.sleep(100);
        await world.open(mode, rules);
        assert.equal(world.content('a/1.blk').trim(), 'erased');
        assert.ok(world.content('b/1.blk').startsWith(confirmed), `step ${step}`);
        assert.deepEqual([segmentsWithSecret(world), world.log], [[], []]);
      });
    }
  });
}

test('a wipe that the disk refuses is completed when the disk works again', () =>
  new CommitWorld(1).run(async (world) => {
    await fill(world, 'always');
    for (const operation of ['write', 'unlink'] as const)
      world.platform.disk.fail(operation, 'EIO', { path: '.journal', times: 1e9 });
    await world.sleep(3 * wipeDelayMs);
    assert.notDeepEqual(segmentsWithSecret(world), []);
    world.healDisk();
    await world.sleep(2 * wipeDelayMs);
    assert.deepEqual(segmentsWithSecret(world), []);
  }));

test('a journal that was continued on a full disk is wiped when there is room', () =>
  new CommitWorld(1).run(async (world) => {
    const writer = world.writer(await world.open('always', rules));
    writer.write('a/1.blk', 0, 'secret');
    writer.write('a/1.blk', 0, 'erased');
    await writer.committed();
    world.kill();
    await world.sleep(100);
    world.platform.disk.fail('write', 'ENOSPC', { path: '.journal', times: 1e9 });
    assert.equal((await world.open('always', rules)).isResumed, true);
    world.healDisk();
    await world.sleep(2 * wipeDelayMs);
    assert.deepEqual(segmentsWithSecret(world), []);
  }));
