/**
 * Streams and consumers are made, written to, removed, made again, recovered and closed side by side, in every order in which
 * the disk could do its part: nobody waits for ever, what is there stays, what is gone stays away.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { times } from '../base/test-support/seeds.ts';
import { eachOrder, Orders } from '../platform/sim/sim-orders.ts';
import {
  administration,
  checkAdministration,
  contentOf,
  StoreWorld,
  write,
} from './test-support/store-world.ts';

test('administration side by side, in every order of the disk', async () => {
  const played = await eachOrder(times > 1 ? 2 : 1, async (orders) => {
    const world = new StoreWorld();
    await world.now(() => world.start());
    await orders.run(world.platform, () => administration(world));
    const ends = (['well', 'killed', 'by a power cut'] as const)[orders.widths.length % 3];
    await world.now(() => world.restart(ends ?? 'well'));
    await world.now(() => checkAdministration(world));
  });
  assert.ok(played > 100, `${played} orders`);
});

/** Acknowledged so far. */
class Told {
  readonly kept: string[] = [];
  readonly gone: string[] = [];
}

/** The same, a part of it at a time, telling what was promised. */
async function promises(world: StoreWorld, told: Told): Promise<void> {
  const kept = await world.stream('KEPT');
  const left = await world.stream('LEFT');
  await Promise.all([write(left, 'gone'), world.consumer('KEPT', 'c1')]);
  const first = await world.consumer('KEPT', 'c2');
  await Promise.all([
    write(kept, 'one').then(() => told.kept.push('one')),
    left.destroy().then(() => told.gone.push('LEFT')),
    first.destroy().then(() => told.gone.push('KEPT/obs/c2')),
  ]);
  await write(kept, 'two');
  told.kept.push('two');
  await kept.close();
}

test('a power cut at every step of the disk takes nothing that was promised', async () => {
  let steps = 1;
  for (let cutAt = 0; cutAt < steps; cutAt++) {
    const world = new StoreWorld();
    await world.now(() => world.start());
    const told = new Told();
    const orders = new Orders();
    const cut = new Promise<void>((resolve) => {
      orders.onStep = (step) => {
        if (step === cutAt) resolve();
      };
    });
    const done = await orders.run(world.platform, () =>
      Promise.race([promises(world, told).then(() => true), cut]),
    );
    steps = done === true ? cutAt : cutAt + 2;
    const { kept, gone } = structuredClone({ kept: told.kept, gone: told.gone });
    await world.now(() => world.restart('by a power cut'));
    const found = await world.now(async () => contentOf(await world.stream('KEPT')));
    assert.ok(found.startsWith(kept.join(' ')), `cut at ${cutAt}: ${found}`);
    for (const path of gone)
      assert.ok(!world.exists(`${path}/meta.inf`), `cut at ${cutAt}: ${path}`);
    if (gone.includes('LEFT')) assert.ok(!world.exists('LEFT'), `cut at ${cutAt}`);
  }
  assert.ok(steps > 50, `${steps} steps`);
});

test('on a full disk all can be removed, and then there is room', async () => {
  await eachOrder(1, async (orders) => {
    const world = new StoreWorld();
    const { disk } = world.platform;
    await world.now(() => world.start());
    const [large, small] = await world.now(async () => {
      const stores = await Promise.all([world.stream('LARGE'), world.stream('SMALL')]);
      for (const store of stores) await write(store, 'one');
      return stores;
    });
    const consumer = await world.now(() => world.consumer('SMALL', 'c'));
    disk.capacityBytes = disk.usedBytes + 40_000;
    await world.now(async () => {
      let refused = 0;
      for (let i = 0; i < 12; i++) {
        await write(large, 'x'.repeat(5000)).catch(() => refused++);
        await world.sleep(10);
      }
      assert.ok(refused > 0, 'the disk is full');
    });
    await orders.run(world.platform, () => Promise.all([consumer.destroy(), large.destroy()]));
    assert.ok(!world.exists('LARGE') && !world.exists('SMALL/obs/c'));
    await world.now(async () => {
      // The disk is tried again a moment later.
      await world.sleep(1000);
      await write(small, 'two');
      assert.match(await contentOf(small), /two/);
    });
  });
});

test('what was removed while its directory could not be synced stays away soon', async () => {
  const world = new StoreWorld();
  await world.now(() => world.start());
  const left = await world.now(() => world.stream('LEFT'));
  const kept = await world.now(() => world.stream('KEPT'));
  await world.now(() => Promise.all([write(left, 'gone'), write(kept, 'one')]));
  const consumer = await world.now(() => world.consumer('KEPT', 'c'));
  world.platform.disk.fail('syncDirectory', 'EIO', { path: 'streams', times: 3 });
  await world.now(() =>
    Promise.all([left.destroy(), assert.rejects(consumer.destroy(), { code: 'EIO' })]),
  );
  await world.now(() => write(kept, 'two').catch(() => write(kept, 'two')));
  await world.now(() => world.restart('by a power cut'));
  assert.ok(!world.exists('LEFT') && !world.exists('KEPT/obs/c'));
});
