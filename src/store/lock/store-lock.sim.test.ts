import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../base/test-support/seeds.ts';
import type { SimDisk } from '../../platform/sim/sim-disk.ts';
import { LockWorld, type Place, storeDirectory } from '../test-support/lock-world.ts';

const taken = { code: 'STORE_TAKEN' };

const places: readonly Place[] = ['machine', 'network file system', 'system with locks'];

for (const place of places) {
  const where = `on a ${place}`;
  const shared = place === 'network file system';

  test(`${where} one server has a store, and leaves nothing when it stops`, async () => {
    const world = await LockWorld.create(1, place);
    const { disk, time } = world.platform;
    const [first, second] = [world.process(), world.process()];
    await time.runUntil(first.take());
    await assert.rejects(time.runUntil(second.take()), {
      ...taken,
      message:
        /^"\/store\/jetstream" is in use by process 1 on sim since 2026-01-01 00:00:0\d UTC: stop/,
    });
    await time.run(60_000);
    await time.runUntil(first.write());
    await time.runUntil(first.stop());
    await time.runUntil(second.take());
    await time.runUntil(second.stop());
    assert.deepEqual(leftIn(disk, place), []);
  });

  test(`${where} a server that was killed, or whose machine crashed, is not waited for ${shared ? 'long' : 'at all'}`, async () => {
    const world = await LockWorld.create(1, place);
    const { disk, time } = world.platform;
    const killed = world.process();
    await time.runUntil(killed.take());
    killed.kill();
    const begin = time.monotonicMs();
    const next = world.process();
    await time.runUntil(next.take());
    assert.ok(time.monotonicMs() - begin < (shared ? 6000 : 50));
    next.kill();
    disk.crash();
    await time.runUntil(world.process().take());
  });

  test(`${where} many who want a store have it one after the other, whoever is killed, stops or sleeps`, async () => {
    await eachSeed(12, (seed) => struggle(seed, place));
  });
}

test('an error of the file system does not prove that the store was not taken', async () => {
  const world = await LockWorld.create(1, 'network file system');
  const { disk, time } = world.platform;
  const rename = disk.rename.bind(disk);
  disk.rename = async (from, to) => {
    await rename(from, to);
    throw Object.assign(new Error('asked twice'), { code: 'ENOENT' });
  };
  const first = world.process();
  await time.runUntil(first.take());
  await assert.rejects(time.runUntil(world.process().take()), taken);
  await time.runUntil(first.write());
});

test('of many who come at the same time one has the store, and the next one when it goes', async () => {
  await eachSeed(30, async (seed) => {
    const world = await LockWorld.create(seed, 'machine');
    const { random, time } = world.platform;
    let owners = 0;
    let having = 0;
    const live = async (): Promise<void> => {
      const process = world.process();
      await new Promise<void>((resolve) => void time.after(random.below(8), resolve));
      const mine = await process.take().then(
        () => true,
        () => false,
      );
      if (!mine) return;
      owners++;
      assert.equal(++having, 1);
      await new Promise<void>((resolve) => void time.after(random.below(3), resolve));
      having--;
      await process.stop();
    };
    await time.runUntil(Promise.all(Array.from({ length: 12 }, live)));
    assert.ok(owners > 0);
  });
});

/** Processes come and go; `LockProcess.write` checks who has the store. */
async function struggle(seed: number, place: Place): Promise<void> {
  const world = await LockWorld.create(seed, place);
  const { disk, random, time } = world.platform;
  let owners = 0;
  const live = async (): Promise<void> => {
    const process = world.process();
    await pause(random.below(4) * 5);
    try {
      await process.take();
      owners++;
      for (let writes = random.below(20); writes > 0; writes--) {
        await process.write();
        await pause(random.below(400));
        if (random.below(8) > 0) continue;
        process.sleep();
        time.after(random.below(12_000), () => process.wake());
      }
    } catch (error) {
      assert.equal((error as { code?: string }).code, 'STORE_TAKEN', String(error));
    }
    if (random.below(2) === 0) process.kill();
    else await process.stop();
  };
  const pause = (ms: number): Promise<void> =>
    new Promise((resolve) => void time.after(ms, resolve));
  for (let round = 0; round < 5; round++) {
    const begun = owners;
    await time.runUntil(Promise.all(Array.from({ length: 4 }, live)), 600_000);
    assert.ok(owners > begun, 'nobody got the store');
  }
  const last = world.process();
  await time.runUntil(last.take());
  await time.runUntil(last.stop());
  assert.deepEqual(leftIn(disk, place), []);
}

/** Beside the data. The file that a system locks stays. */
function leftIn(disk: SimDisk, place: Place): string[] {
  const names = disk.namesSync(storeDirectory).filter((name) => name !== 'data');
  if (place !== 'system with locks') return names;
  return disk.namesSync(`${storeDirectory}/.tnatsd.lock`).filter((name) => name !== 'alone');
}
