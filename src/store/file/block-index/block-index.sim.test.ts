/** What the indexes of blocks save, and the life of their files. That results stay right is shown by store/overlap.sim.test.ts. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { S2StreamDecoder } from '../../../codec/s2-stream.ts';
import {
  blockBytesMax,
  folder,
  sequencesOf,
  total,
  World,
} from '../../test-support/large-stream.ts';
import { msg } from '../../test-support/store-testing.ts';

for (const key of [undefined, 'secret']) {
  test(`one subject is read without the others, also after a restart, key ${key}`, () =>
    World.run({ key }, async (world) => {
      assert.deepEqual(await world.read('d.7.state'), sequencesOf(7));
      world.assertReadLittle();
      await world.restart('stop');
      world.coolDown();
      assert.deepEqual(await world.read('d.8.*'), sequencesOf(8));
      world.assertReadLittle();
      assert.equal(world.shows('d.7.state'), key === undefined);
    }));
}

for (const compression of ['none', 's2'] as const) {
  test(`counts, purges and searches backwards read no messages, compression ${compression}`, () =>
    World.run({ config: { compression } }, async (world) => {
      const { store } = world;
      assert.equal(await world.count(total / 2 + 1, 'd.3.state'), 10);
      assert.deepEqual([...(await store.multiLast(['d.4.state'], 5000, 0))], [4005]);
      assert.equal(await store.purge({ filter: 'd.5.*', below: 0, keep: 2 }), 18);
      assert.equal(world.bytesRead, 0);
      assert.equal(await store.purge({ filter: '', below: 10_001, keep: 0 }), 9990);
      // Of 20 blocks that go, none is read. The tombstones fill a block, which is indexed, and the new first one has a time.
      assert.ok(world.bytesRead <= 2 * blockBytesMax, `${world.bytesRead} bytes`);
    }));

  test(`a start after a kill reads no full block, compression ${compression}`, () =>
    World.run({ config: { compression } }, async (world) => {
      await world.store.purge({ filter: 'd.0.state', below: 0, keep: 0 });
      for (let n = 0; n < 1200; n++) world.store.stage(msg('other', ''.padEnd(1000)));
      await world.store.settled();
      await world.store.maintain();
      const state = world.store.state();
      await world.restart('kill');
      assert.deepEqual(world.store.state(), state);
      world.assertReadLittle();
      assert.deepEqual(await world.read('d.0.state', 'd.9.state'), sequencesOf(9));
    }));
}

for (const key of [undefined, 'secret']) {
  test(`a read decodes only the pieces of a compressed block that it needs, key ${key}`, (t) =>
    World.run({ config: { compression: 's2' }, key, blockBytes: 4 << 20 }, async (world) => {
      const next = t.mock.method(S2StreamDecoder.prototype, 'next');
      const decodedBy = async (read: () => Promise<void>): Promise<number> => {
        world.coolDown();
        next.mock.resetCalls();
        await read();
        return next.mock.calls.reduce((sum, { result }) => sum + (result?.length ?? 0), 0);
      };
      for (const how of [undefined, 'stop', 'kill'] as const) {
        if (how !== undefined) await world.restart(how);
        const one = await decodedBy(() => world.store.warm(6000));
        assert.ok(one > 0 && one <= 3 << 17, `${one} bytes for one message`);
        const device = await decodedBy(async () =>
          assert.deepEqual(await world.read('d.7.state'), sequencesOf(7)),
        );
        assert.ok(device < 6e6, `${device} bytes for 20 messages`);
      }
      assert.equal((await world.read('>')).length, total);
      assert.deepEqual(world.listener.damage, []);
    }));
}

test('a damaged piece of a compressed block is reported when it is read', () =>
  World.run({ config: { compression: 's2' } }, async (world) => {
    const { disk } = world.platform;
    await world.restart('stop', () => {
      const file = Buffer.from(disk.readFileSync(`${folder}/1.blk`));
      file[file.length - 100]! ^= 1;
      disk.writeFileSync(`${folder}/1.blk`, file);
    });
    const found = await world.read('>');
    await world.store.maintain();
    assert.ok(found.length < total && found.length > total - 150, `${found.length}`);
    assert.match(world.listener.damage[0]?.file ?? '', /\/1\.blk$/);
  }));

test('deletes decode no compressed block', () =>
  World.run({ config: { compression: 's2' } }, async (world) => {
    for (let sequence = 100; sequence < 19_000; sequence += 250) {
      assert.ok(world.store.stageRemove(sequence, 'delete'));
      await world.store.settled();
    }
    assert.deepEqual([world.store.state().msgs, world.bytesRead], [total - 76, 0]);
  }));

test('a start after a kill reads the blocks that may not have been synced', () =>
  World.run({ mode: 'interval' }, async (world) => {
    await world.restart('kill');
    assert.ok(world.bytesRead > 20e6);
  }));

test('a store without indexes opens at once, and gets them afterwards', () =>
  World.run({}, async (world) => {
    const names = world.indexes;
    assert.equal(names.length, 39);
    await world.restart('stop', () => {
      for (const name of names) world.platform.disk.unlinkSync(name);
    });
    world.assertReadLittle();
    assert.deepEqual(world.indexes, []);
    await world.sleep(30_000);
    assert.deepEqual(world.indexes.sort(), names.sort());
  }));

test('a damaged index, or that of another block, is written again, and is not reported as damage', () =>
  World.run({}, async (world) => {
    const { disk } = world.platform;
    await world.restart('stop', () => {
      disk.flipBit(`${folder}/1.index.tnatsd`, 8 * 5000);
      disk.writeFileSync(`${folder}/3.index.tnatsd`, disk.readFileSync(`${folder}/5.index.tnatsd`));
      disk.cutFile(`${folder}/5.index.tnatsd`, 3);
    });
    assert.deepEqual(await world.read('d.70.state'), sequencesOf(70));
    await world.sleep(5000);
    world.coolDown();
    assert.deepEqual(await world.read('d.71.state'), sequencesOf(71));
    world.assertReadLittle();
    assert.deepEqual(world.listener.damage, []);
  }));

for (const how of ['running', 'stop', 'kill'] as const) {
  test(`a record with a damaged length is reported, and costs only itself: ${how}`, () =>
    World.run({}, async (world) => {
      const { disk } = world.platform;
      // Until a checkpoint, the journal would repair it.
      await world.sleep(20_000);
      const at = disk.readFileSync(`${folder}/1.blk`).indexOf('d.7.state') - 22;
      disk.flipBit(`${folder}/1.blk`, 8 * at + 9);
      if (how !== 'running') await world.restart(how);
      assert.deepEqual(await world.read('d.7.state'), sequencesOf(7).slice(1));
      await world.store.settled();
      assert.deepEqual(
        world.listener.damage.map(({ lost }) => lost),
        [[{ first: 8, last: 8 }]],
      );
      assert.deepEqual(await world.read('d.8.state'), sequencesOf(8));
    }));
}

test('an erased subject leaves the index before the erasure is confirmed, and does not return', () =>
  World.run({}, async (world) => {
    const { store } = world;
    const sequence = store.stage(msg('patient.smith', 'x'));
    for (let n = 0; n < 600; n++) store.stage(msg('other', ''.padEnd(1000)));
    await store.settled();
    await store.maintain();
    const count = world.indexes.length;
    assert.ok(world.shows('patient.smith'));
    store.stageRemove(sequence, 'delete', true);
    await store.settled();
    assert.ok(!world.shows('patient.smith'));
    await world.sleep(130_000);
    assert.equal(world.indexes.length, count);
    assert.ok(!world.shows('patient.smith'));
  }));

for (const [name, file] of [
  ['has no index.db', 'index.db'],
  ['has the index.db of another program', 'tnatsd.db'],
]) {
  test(`the indexes are made again, once, if a store that was shut down ${name}`, () =>
    World.run({}, async (world) => {
      await world.restart('stop', () => world.platform.disk.unlinkSync(`${folder}/${file}`));
      assert.deepEqual(world.indexes, []);
      await world.sleep(30_000);
      await world.restart('stop');
      assert.equal(world.indexes.length, 39);
    }));
}

test('a block that is recovered from its index is full, also if no later one has a record', () =>
  World.run({ config: { compression: 's2' } }, async (world) => {
    const { disk } = world.platform;
    await world.sleep(20_000);
    await world.restart('kill', () => disk.cutFile(`${folder}/40.blk`, 0));
    const { store } = world;
    const before = Buffer.from(disk.readFileSync(`${folder}/39.blk`));
    assert.ok(store.stageRemove(store.state().lastSequence - 1, 'delete', true));
    await store.settled();
    await store.settled();
    assert.notDeepEqual(disk.readFileSync(`${folder}/39.blk`), before);
  }));

test('a reader of subjects whose positions are all known does not read a segment for each message', () =>
  World.run({}, async (world) => {
    const expected: number[] = [];
    for (let n = 1; n <= 10_000; n++) {
      world.store.stage(msg(`key.${n % 25}.${n}`, `value ${total + n};`.padEnd(1000, '.')));
      if (n % 25 === 3) expected.push(total + n);
      if (n % 500 === 0) await world.store.settled();
    }
    await world.store.maintain();
    world.coolDown();
    assert.deepEqual(await world.read('key.3.*'), expected);
    assert.ok(world.bytesRead < 7e6, `${world.bytesRead} bytes of 10 MB were read`);
  }));

test('indexes go with their blocks, and a start removes those that were left behind', () =>
  World.run({}, async (world) => {
    await world.store.purge({ filter: '', below: 0, keep: 0 });
    await world.restart('stop', () => {
      assert.deepEqual(world.indexes, []);
      world.platform.disk.writeFileSync(`${folder}/2.index.tnatsd`, 'left behind');
    });
    assert.deepEqual(world.indexes, []);
  }));

test('a start of an encrypted store removes plain indexes', () =>
  World.run({ key: 'secret' }, async (world) => {
    await world.restart('stop', () => {
      world.platform.disk.writeFileSync(`${folder}/2.index.tnatsd`, 'd.7.state');
    });
    assert.ok(!world.shows('d.7.state'));
  }));
