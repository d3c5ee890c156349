/** Blocks are rewritten and removed also after a restart, and that never brings back what a limit took. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StoreConfig } from '../stream-store.ts';
import { bench, benchOn, into, msg, openBench, runUntil } from '../test-support/store-testing.ts';
import { encodeGone } from './gone-file.ts';
import { restoreMessages } from './restore-messages.ts';
import type { FileStoreParts } from './store-parts.ts';

async function setUp(config: Partial<StoreConfig>, more: Partial<FileStoreParts> = {}) {
  const one = bench(7, { blockBytesMax: 40_000, ...more });
  const { platform, parts } = one;
  const wait = <T>(promise: Promise<T>) => runUntil(platform, promise);
  const open = () =>
    wait(openBench(benchOn(platform, { ...parts, committer: one.committer }), config));
  const pathOf = (name: string) => `${parts.directory}/msgs/${name}`;
  const world = {
    store: await open(),
    parts,
    platform,
    wait,
    open,
    pathOf,
    file: (name: string) => platform.disk.readFileSync(pathOf(name)),
    async put(subject: string, payload: string, times = 1) {
      for (let i = 0; i < times; i++) world.store.stage(msg(subject.replace('#', `${i}`), payload));
      await wait(world.store.settled());
      return world.store.state().lastSequence;
    },
    async remove(sequence: number, erase = false) {
      assert.ok(world.store.stageRemove(sequence, 'delete', erase));
      await wait(world.store.settled());
    },
    /** Without its index, a start finds everything from the blocks, as after a crash. */
    async restart(rebuilds: boolean) {
      await wait(world.store.close());
      if (rebuilds) platform.disk.unlinkSync(pathOf('index.db'));
      world.store = await open();
    },
  };
  return world;
}

const kilobyte = 'x'.repeat(1000);

for (const [how, compression, others] of [
  ['is removed', 'none', 'hot'],
  ['is compressed', 's2', 'b.#'],
] as const) {
  test(`a deleted key does not get its old value back when the block of its last value ${how}`, async () => {
    const world = await setUp({ maxMsgsPerSubject: 1, compression });
    await world.put('k', 'old');
    await world.put('a.#', kilobyte, 45);
    await world.wait(world.store.maintain());
    await world.put(others, kilobyte, 45);
    await world.remove(await world.put('k', 'new'));
    await world.put(others === 'hot' ? 'hot' : 'c.#', kilobyte, 90);
    // The first block keeps the old value, because it is compressed already or nearly all alive.
    await world.wait(world.store.maintain());
    const before = world.store.state().msgs;
    await world.restart(true);
    assert.equal(world.store.readLast('k', into), 'none');
    assert.equal(world.store.state().msgs, before);
  });
}

test('messages that a repair puts back count, also where the file of gone messages names them', async () => {
  const world = await setUp({ maxMsgsPerSubject: 1 });
  await world.put('a.#', kilobyte, 100);
  const lost = [1, 2, 20, 39, 40, 100];
  const core = Reflect.get(world.store, 'core');
  const { applier } = world.store['parts'];
  for (const sequence of lost) applier.dropLost(core.blockOf(sequence), sequence);
  const gone = encodeGone(core);
  const { blockEnds } = world.store;
  await world.wait(world.store.close());
  world.platform.disk.writeFileSync(world.pathOf('tnatsd-gone.db'), gone);
  const restored = lost.filter((sequence) => sequence !== 2);
  const messages = restored.map((sequence) => ({ ...msg(`a.${sequence - 1}`, 'back'), sequence }));
  await world.wait(restoreMessages(world.parts, blockEnds, messages));
  const store = await world.open();
  assert.deepEqual([store.state().msgs, store.read(2, into)], [99, 'none']);
});

test('a file of gone messages that has outlived the last messages does not hide new ones', async () => {
  const world = await setUp({ maxMsgsPerSubject: 1 });
  await world.put('first', 'x');
  await world.restart(false);
  const block = world.file('1.blk');
  await world.put('hot', 'x', 5);
  const gone = encodeGone(Reflect.get(world.store, 'core'));
  await world.wait(world.store.close());
  world.platform.disk.writeFileSync(world.pathOf('1.blk'), block);
  world.platform.disk.writeFileSync(world.pathOf('tnatsd-gone.db'), gone);
  world.platform.disk.unlinkSync(world.pathOf('index.db'));
  world.store = await world.open();
  assert.equal(await world.put('new.#', 'x', 3), 4);
  await world.restart(true);
  assert.equal(world.store.state().msgs, 4);
});

for (const rebuilds of [false, true]) {
  const start = rebuilds ? 'a rebuild' : 'a clean restart';

  test(`blocks from before ${start} are compacted`, async () => {
    const world = await setUp({});
    await world.put('a', kilobyte, 50);
    await world.restart(rebuilds);
    for (let sequence = 2; sequence < 35; sequence++) await world.remove(sequence);
    await world.wait(world.store.maintain());
    assert.ok(world.file('1.blk').length < 10_000);
  });

  test(`an erasure in a compressed block is on disk when it is confirmed, after ${start}`, async () => {
    const world = await setUp({ compression: 's2' });
    const secret = 'Zq8Wv3Lp0Rt6YhN2bK9cXe4';
    await world.put('a', kilobyte);
    await world.put('secret', secret);
    await world.put('a', kilobyte, 50);
    await world.restart(rebuilds);
    await world.wait(world.store.maintain());
    assert.ok(world.file('1.blk').length < 10_000 && world.file('1.blk').includes(secret));
    await world.restart(rebuilds);
    await world.remove(2, true);
    assert.ok(!world.file('1.blk').includes(secret));
  });
}

for (const cipher of ['aes', 'chacha'] as const) {
  test(`an erasure overwrites a record that is encrypted with ${cipher}`, async () => {
    const world = await setUp({}, { encryption: { key: 'k', cipher, account: '$G' } });
    await world.put('a', kilobyte, 3);
    const middle = Buffer.from(world.file('1.blk').subarray(1500, 1532));
    await world.remove(2, true);
    assert.ok(!world.file('1.blk').includes(middle));
    await world.restart(true);
    await world.wait(world.store.warm(3));
    assert.deepEqual([world.store.state().msgs, world.store.read(3, into)], [2, 'ok']);
  });
}

test('a start does not rewrite blocks that cannot be compressed', async (t) => {
  const world = await setUp({ compression: 's2' });
  const { random, disk } = world.platform;
  for (let i = 0; i < 20; i++) {
    world.store.stage({ ...msg('a', ''), payload: random.bytes(10_000) });
    await world.wait(world.store.settled());
  }
  await world.wait(world.store.maintain());
  await world.restart(false);
  const rename = t.mock.method(disk, 'rename');
  await world.wait(world.store.maintain());
  assert.equal(rename.mock.callCount(), 0);
});

test('a block that is removed while it is being read is not suspected of damage', async () => {
  const world = await setUp({});
  await world.put('a', kilobyte, 100);
  const { core, loader } = world.store['parts'];
  const block = core.blocks[0]!;
  const suspects: string[] = [];
  core.listener.onSuspect = (file) => suspects.push(file);
  await world.wait(world.store.purge({ filter: '', below: 0, keep: 1 }));
  await world.wait(world.store['parts'].remover.idle());
  assert.ok((await world.wait(loader.segmentAt(block, 0))) === undefined);
  assert.deepEqual(suspects, []);
});
