/** What a start after a crash saves by the last index.db. That results stay right is shown by store/overlap.sim.test.ts. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { deviceOf, folder, total, World } from '../test-support/large-stream.ts';
import { withSizes } from '../test-support/shrink-sizes.ts';
import { msg } from '../test-support/store-testing.ts';
import { SubjectTable } from './subject-table.ts';

const changesPerIndex = 6000;

function run(...args: Parameters<typeof World.run>): Promise<void> {
  return withSizes({ changesPerIndex }, () => World.run(...args));
}

async function publish(world: World, count: number): Promise<void> {
  for (let n = 1; n <= count; n++) {
    const sequence = world.store.stagedLastSequence + 1;
    world.store.stage(msg(deviceOf(sequence), `value ${sequence};`.padEnd(1000, '.')));
    if (n % 100 === 0 || n === count) await world.store.settled();
  }
}

/** Kills the store, checks that the start finds the same, and resolves with how many messages it has counted in. */
async function countedAfterKill(t: TestContext, world: World): Promise<number> {
  const look = async () => ({
    state: world.store.state(),
    counts: Array.from({ length: 1000 }, (_, n) => world.store.countOf(deviceOf(n + 1))),
    read: await world.read('d.0.state', 'd.500.*'),
  });
  const before = await look();
  const recover = t.mock.method(SubjectTable.prototype, 'recover');
  await world.restart('kill');
  const counted = recover.mock.callCount();
  recover.mock.restore();
  assert.deepEqual(await look(), before);
  assert.deepEqual(world.listener.damage, []);
  return counted;
}

const formersOf = (world: World): string[] =>
  world.indexes.filter((name) => name.includes('former'));

/** Makes the store write index.db now, so that the next one is not due for two minutes. It adds one message. */
async function saveNow(world: World): Promise<void> {
  await world.sleep(250_000);
  await publish(world, 1);
  await world.store.maintain();
}

for (const key of [undefined, 'secret']) {
  test(`a stream that never rests writes index.db, and a start counts only what came since, key ${key}`, (t) =>
    run({ key }, async (world) => {
      await publish(world, 2 * total);
      const counted = await countedAfterKill(t, world);
      assert.ok(counted < 1.5 * changesPerIndex, `${counted} of ${3 * total} were counted`);
    }));
}

test('so does a stream with a high limit for each subject, when it is too large to list its subjects at a start', (t) =>
  withSizes({ listedAtStartBytes: 1 << 20 }, () =>
    run({ config: { maxMsgsPerSubject: 70 } }, async (world) => {
      await publish(world, 3 * total);
      const counted = await countedAfterKill(t, world);
      assert.ok(counted < 1.5 * changesPerIndex, `${counted} were counted`);
      await publish(world, 2000);
      assert.equal(world.store.countOf(deviceOf(1)), 70);
    }),
  ));

for (const compression of ['none', 's2'] as const) {
  for (const [what, change] of Object.entries({
    'deletes in every block': async ({ store }: World) => {
      for (let sequence = 1; sequence < total; sequence += 250)
        store.stageRemove(sequence, 'delete');
    },
    'a purge of the first blocks': ({ store }: World) =>
      store.purge({ filter: '', below: 2200, keep: 0 }),
    'a compaction': async ({ store }: World) => {
      for (let sequence = 3000; sequence < 4000; sequence++) {
        if (sequence % 10 > 0) store.stageRemove(sequence, 'delete');
      }
      await store.settled();
      await store.maintain();
    },
  })) {
    test(`a start subtracts ${what}, compression ${compression}`, (t) =>
      run({ config: { compression } }, async (world) => {
        await saveNow(world);
        await change(world);
        await publish(world, 700);
        assert.equal(await countedAfterKill(t, world), 700);
      }));
  }
}

test('a start subtracts the blocks that a limit has deleted, whose indexes go with the next index.db', (t) =>
  run({ config: { maxMsgs: total } }, async (world) => {
    await saveNow(world);
    await publish(world, 2000);
    // Index files are renamed in the background.
    await world.sleep(100);
    assert.equal(formersOf(world).length, 3);
    await saveNow(world);
    assert.deepEqual(formersOf(world), []);
    await publish(world, 2000);
    assert.equal(await countedAfterKill(t, world), 2000);
    assert.equal(await countedAfterKill(t, world), 2000, 'a second crash costs no more');
    await world.sleep(5000);
    assert.deepEqual(formersOf(world), []);
    await publish(world, 1000);
    assert.equal(await countedAfterKill(t, world), 1000, 'the start has written index.db again');
    await publish(world, 1000);
    await world.restart('stop', () => assert.deepEqual(formersOf(world), []));
  }));

test('a former index goes also if index.db was written before its block was deleted', () =>
  run({}, async (world) => {
    await saveNow(world);
    const snapshot = world.store.snapshot([], total);
    await world.store.purge({ filter: '', below: 2000, keep: 0 });
    await saveNow(world);
    snapshot.close();
    await world.sleep(250_000);
    assert.deepEqual(formersOf(world), []);
  }));

test('blocks that have only tombstones are not read', () =>
  run({ blockBytes: 64 << 10 }, async (world) => {
    for (let sequence = 1; sequence < total; sequence++) {
      if (sequence % 5 < 2) world.store.stageRemove(sequence, 'delete');
    }
    await saveNow(world);
    await publish(world, 1);
    const state = world.store.state();
    await world.restart('kill');
    assert.deepEqual(world.store.state(), state);
    // The tombstones have 240 kB. The last block and the time of the first message have to be read.
    assert.ok(world.bytesRead < 140_000, `${world.bytesRead} bytes were read`);
  }));

test('a start from an index.db that is current knows which blocks have no message ids', () =>
  run({}, async (world) => {
    await saveNow(world);
    await world.restart('kill');
    assert.ok(world.store.msgIdsFrom > total - 600, `from ${world.store.msgIdsFrom}`);
    const header = Buffer.from('NATS/1.0\r\nNats-Msg-Id: 1\r\n\r\n');
    const sequence = world.store.stage(msg('d.0.state', 'x', { header }));
    await publish(world, 2000);
    await saveNow(world);
    await world.restart('kill');
    assert.equal(world.store.msgIdsFrom, sequence);
  }));

test('all messages are counted again if a former index is missing', (t) =>
  run({ config: { maxMsgs: total } }, async (world) => {
    await saveNow(world);
    await publish(world, 2000);
    world.platform.disk.unlinkSync(formersOf(world)[1]!);
    assert.equal(await countedAfterKill(t, world), 2000 + total);
  }));

test('an index.db that may know more than the blocks is not used', (t) =>
  run({ mode: 'interval' }, async (world) => {
    await saveNow(world);
    await publish(world, 100);
    assert.equal(await countedAfterKill(t, world), total + 101);
  }));

test('an index.db is not used after another program has changed the stream', (t) =>
  run({}, async (world) => {
    const { disk } = world.platform;
    await world.restart('stop');
    const files = ['index.db', 'tnatsd.db'].map(
      (name) => [`${folder}/${name}`, Buffer.from(disk.readFileSync(`${folder}/${name}`))] as const,
    );
    await publish(world, 100);
    await world.restart('stop', () => {
      for (const [path, bytes] of files) disk.writeFileSync(path, bytes);
    });
    await publish(world, 100);
    assert.equal(await countedAfterKill(t, world), total + 200);
  }));

for (const compression of ['none', 's2'] as const) {
  test(`an erased subject is in no former index, compression ${compression}`, () =>
    run({ config: { compression } }, async (world) => {
      const { store } = world;
      const sequence = store.stage(msg('patient.smith', 'x'));
      await publish(world, 1200);
      await saveNow(world);
      for (let n = -500; n < 500; n++) if (n !== 0) store.stageRemove(sequence + n, 'delete');
      await store.settled();
      await store.maintain();
      const showsIt = (name: string) => world.platform.disk.readFileSync(name).includes('smith');
      assert.ok(formersOf(world).some(showsIt));
      store.stageRemove(sequence, 'delete', true);
      await store.settled();
      await store.settled();
      assert.ok(!world.shows('patient.smith'));
    }));
}
