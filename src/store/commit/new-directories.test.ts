import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommitWorld } from '../test-support/commit-world.ts';

type Case = { leftOver: string; used: string; restartsBetween?: number };

/** The first process makes a directory and is killed. The second commits a file, and then the power fails. */
async function survives(seed: number, { leftOver, used, restartsBetween = 0 }: Case) {
  return new CommitWorld(seed).run(async (world) => {
    await (await world.open('always')).makeDirectory(leftOver);
    world.kill();
    for (let i = 0; i < restartsBetween; i++) await (await world.open('always')).close();
    const committer = await world.open('always');
    await committer.makeDirectory(used);
    const writer = world.writer(committer);
    writer.replace(`${used}/f`, 'kept');
    await writer.committed();
    world.crash();
    await world.open('always');
    return world.content(`${used}/f`);
  });
}

const cases = {
  'the same directory': { leftOver: 'A/streams/S', used: 'A/streams/S' },
  'a new directory beside it': { leftOver: 'A/streams/S', used: 'A/streams/T' },
  'a new directory, after a clean shutdown in between': {
    leftOver: 'A/streams/S',
    used: 'A/streams/T',
    restartsBetween: 1,
  },
};

for (const [name, rules] of Object.entries(cases)) {
  test(`directories that a killed process left are synced before they are used: ${name}`, async () => {
    for (let seed = 1; seed <= 30; seed++) {
      assert.equal(await survives(seed, rules), 'kept', `seed ${seed}`);
    }
  });
}
