/** The store on systems that treat files in other ways than Linux does: platform/files/disk-differences.ts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Orders } from '../platform/sim/sim-orders.ts';
import {
  administration,
  checkAdministration,
  contentOf,
  StoreWorld,
  write,
} from './test-support/store-world.ts';

test('macOS: what is acknowledged outlives a power cut, though O_DSYNC leaves it in the drive', async () => {
  for (let round = 0; round < 10; round++) {
    const world = new StoreWorld(round);
    world.platform.disk.runOn('darwin');
    await world.now(() => world.start());
    await world.now(async () => write(await world.stream('KEPT'), 'one', 'two'));
    await world.now(() => world.restart('by a power cut'));
    const found = await world.now(async () => contentOf(await world.stream('KEPT')));
    assert.equal(found, 'one two');
  }
});

test('Windows: files are closed before they are renamed, replaced or removed', async () => {
  for (let order = 0; order < 40; order++) {
    const world = new StoreWorld(order);
    world.platform.disk.runOn('win32');
    await world.now(() => world.start());
    // Another operation than the first that was asked for ends first, here and there.
    const plan = new Map([3, 5, 7].map((every) => [order * every, 1 + (order % every)]));
    await new Orders(plan).run(world.platform, () => administration(world));
    const ends = (['well', 'killed', 'by a power cut'] as const)[order % 3];
    await world.now(() => world.restart(ends ?? 'well'));
    await world.now(() => checkAdministration(world));
  }
});

test('Windows: blocks are compacted and removed, and states replaced, while somebody reads them', async () => {
  for (let round = 0; round < 10; round++) {
    const world = new StoreWorld(round);
    world.platform.disk.runOn('win32');
    world.blockBytesMax = 20_000;
    await world.platform.time.runUntil(readAndReplace(world), 1e9);
  }
});

async function readAndReplace(world: StoreWorld): Promise<void> {
  const { disk } = world.platform;
  const sizeOf = async (path: string) => (await disk.stat(`/js/A/streams/S/${path}`))?.size ?? 0;
  await world.start();
  const stream = await world.stream('S');
  const consumer = await world.consumer('S', 'c');
  await write(stream, ...Array.from({ length: 60 }, (_, i) => `${i + 1}`));
  // Everything is in its file, which is still open.
  await world.sleep(1000);
  assert.ok(disk.openHandles > 4, `${disk.openHandles} files are open`);
  let done = false;
  const reading = ['S/msgs/1.blk', 'S/msgs/2.blk', 'S/obs/c/o.dat'].map((path) =>
    world.readOn(path, () => done),
  );

  const before = await sizeOf('msgs/1.blk');
  for (let sequence = 1; sequence <= 20; sequence++) stream.stageRemove(sequence, 'delete');
  await stream.settled();
  await stream.maintain();
  const after = await sizeOf('msgs/1.blk');
  assert.ok(after > 0 && after < before / 2, `compacted from ${before} to ${after} bytes`);

  for (let times = 0; times < 3; times++) {
    consumer.markDirty();
    await consumer.flush();
    await world.sleep(3000);
    assert.deepEqual(world.errors, []);
  }
  await stream.purge({ filter: '', below: 58, keep: 0 });
  await world.sleep(1000);
  assert.ok(!world.exists('S/msgs/1.blk'), 'the first block is gone');
  assert.equal(await contentOf(stream), '58 59 60');
  await consumer.destroy();
  assert.ok(!world.exists('S/obs/c'));
  await stream.destroy();
  assert.ok(!world.exists('S'));
  done = true;
  await Promise.all(reading);
}

for (const code of ['EINVAL', 'ENOTSUP', 'EPERM', 'EISDIR']) {
  test(`directories that cannot be synced (${code}) stop neither start nor streams`, async () => {
    const world = new StoreWorld();
    world.platform.disk.fail('syncDirectory', code, { times: Number.POSITIVE_INFINITY });
    await world.now(() => world.start());
    assert.match(world.warnings.join(), /cannot sync directories/);
    await world.now(() => administration(world));
    await world.now(() => world.restart('killed'));
    await world.now(() => checkAdministration(world));
  });
}

for (const code of ['EIO', 'ENOSPC']) {
  test(`a directory whose sync fails (${code}) stops the start`, async () => {
    const world = new StoreWorld();
    world.platform.disk.fail('syncDirectory', code, { times: Number.POSITIVE_INFINITY });
    await assert.rejects(
      world.now(() => world.start()),
      { code },
    );
  });
}

test('overlayfs: a stream whose directory cannot be renamed is removed', async () => {
  const world = new StoreWorld();
  await world.now(() => world.start());
  const stream = await world.now(() => world.stream('OLD'));
  await world.now(() => write(stream, 'gone'));
  world.platform.disk.fail('rename', 'EXDEV', { path: 'streams/OLD' });
  await world.now(() => stream.destroy());
  assert.ok(!world.exists('OLD'));
  const again = await world.now(() => world.stream('OLD'));
  await world.now(() => write(again, 'anew'));
  await world.now(() => world.restart('by a power cut'));
  assert.equal(await world.now(async () => contentOf(await world.stream('OLD'))), 'anew');
});
