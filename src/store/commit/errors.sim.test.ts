import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '../../platform/waits.ts';
import { CommitWorld, storeDirectory } from '../test-support/commit-world.ts';
import {
  batchAlignment,
  batchHeadBytes,
  encodeBatch,
  entryHeadBytes,
  entryKinds,
} from './journal-format.ts';
import { journalDirectoryName } from './open-committer.ts';

const seeds = Array.from({ length: 20 }, (_, i) => i + 1);

/** The same in many worlds. */
async function each(work: (world: CommitWorld, seed: number) => Promise<void>): Promise<void> {
  for (const seed of seeds) await new CommitWorld(seed).run((world) => work(world, seed));
}

for (const operation of ['write', 'sync'] as const) {
  test(`EIO on ${operation} of the journal: the group fails for good, the next goes to another segment`, () =>
    each(async (world) => {
      const committer = await world.open('always');
      const writer = world.writer(committer);
      writer.write('a/1.blk', 0, 'one');
      await writer.committed();
      const before = world.journalFiles();
      world.platform.disk.fail(operation, 'EIO', { path: '.journal' });
      writer.write('a/1.blk', 3, 'bad');
      writer.replace('b/o.dat', 'bad');
      await assert.rejects(writer.committed(), { code: 'EIO' });
      assert.match(committer.error ?? '', /journal cannot be written.*EIO/);
      if (world.random.chance(0.5)) {
        writer.write('a/2.blk', 0, 'two');
        await writer.committed();
        assert.equal(committer.error, undefined);
        assert.notDeepEqual(world.journalFiles(), before);
      }
      world.crash();
      await world.open('always');
      assert.equal(world.content('a/1.blk'), 'one');
      assert.equal(world.exists('b/o.dat'), false);
    }));
}

test('an opening that fails takes nothing from the next one', () =>
  each(async (world, seed) => {
    const writer = world.writer(await world.open('always'));
    writer.note('key', 'as it was');
    await writer.committed();
    world.crash();
    world.platform.disk.fail('write', 'EIO', { path: '.journal', skip: seed % 5 });
    await world.open('always').catch(() => {});
    world.crash();
    world.healDisk();
    const again = await world.open('always');
    assert.deepEqual(again.takeNotes('key').map(String), ['as it was']);
  }));

test('a segment that cannot be removed at the end is void all the same', () =>
  each(async (world) => {
    const committer = await world.open('always', { segmentBytes: 8192 });
    const writer = world.writer(committer);
    writer.write('a/1.blk', 0, 'as it was');
    for (let i = 0; i < 30; i++) {
      writer.write('a/2.blk', i * 900, 'x'.repeat(900));
      await writer.committed();
    }
    await committer.retire('a/1.blk');
    await world.replaceFile('a/1.blk', 'anew');
    const skip = world.random.below(world.journalFiles().length);
    world.platform.disk.fail('unlink', 'EIO', { path: '.journal', skip, times: 2 });
    await committer.close();
    world.healDisk();
    await world.open('always');
    assert.equal(world.content('a/1.blk'), 'anew');
    assert.deepEqual(world.log, []);
  }));

test('a full disk: groups fail with ENOSPC, and succeed when there is room again', () =>
  each(async (world, seed) => {
    const mode = seed % 2 === 0 ? 'always' : 'interval';
    const committer = await world.open(mode, { segmentBytes: 8192, checkpointMs: 5000 });
    const writer = world.writer(committer);
    const { disk } = world.platform;
    disk.capacityBytes = disk.usedBytes + 10_000;
    let text = '';
    let failed = 0;
    for (let i = 0; i < 30; i++) {
      writer.write(`a/${failed}.blk`, text.length, 'x'.repeat(900));
      try {
        await writer.committed();
        text += 'x'.repeat(900);
      } catch (error) {
        assert.equal((error as NodeJS.ErrnoException).code, 'ENOSPC');
        assert.match(committer.error ?? '', /ENOSPC/);
        failed++;
        text = '';
      }
    }
    assert.ok(failed > 0);
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    writer.write('b/1.blk', 0, 'room');
    await writer.committed();
    await world.sleep(6000);
    assert.equal(committer.error, undefined);
    await committer.close();
    assert.equal(world.content('b/1.blk'), 'room');
    assert.equal(world.exists(journalDirectoryName), false);
  }));

for (const mode of ['always', 'interval'] as const) {
  test(`${mode}: whenever the disk said that it is full, the refusal ends by itself`, async () => {
    const operations = ['sync', 'write', 'open', 'syncDirectory'] as const;
    for (let seed = 1; seed <= 150; seed++) {
      await new CommitWorld(seed).run(async (world) => {
        const { random, platform } = world;
        const committer = await world.open(mode, { segmentBytes: 256 << 10 });
        const writer = world.writer(committer);
        const put = (bytes: number) => {
          writer.replace('a/o.dat', 'x'.repeat(bytes));
          return writer.committed();
        };
        for (let i = 0; i < 8; i++) {
          const where = { skip: random.below(3), times: 1 + random.below(3) };
          if (random.chance(0.4)) platform.disk.fail(operations[random.below(4)]!, 'ENOSPC', where);
          await put(random.chance(0.5) ? 100 : 70_000).catch(() => {});
          await world.sleep(random.chance(0.5) ? 1 : random.below(400));
        }
        world.healDisk();
        await world.sleep(5000);
        assert.equal(committer.refusal, undefined, `seed ${seed}`);
        await put(70_000);
      });
    }
  });
}

test('EIO on a file after its group was committed: it is sealed, served, and written all the same', () =>
  each(async (world) => {
    const committer = await world.open('always');
    const writer = world.writer(committer);
    const file = committer.file('a/1.blk');
    world.platform.disk.fail('write', 'EIO', { path: '1.blk', times: 2 });
    writer.write('a/1.blk', 0, 'committed');
    await writer.committed();
    await world.sleep(60);
    assert.equal(file.sealed, true);
    assert.match(committer.error ?? '', /EIO/);
    assert.equal(await world.readThrough(committer, 'a/1.blk'), 'committed');
    if (world.random.chance(0.5)) {
      world.crash();
      world.healDisk();
      await world.open('always');
    } else {
      await world.sleep(2000);
      assert.equal(committer.error, undefined);
    }
    assert.equal(world.content('a/1.blk'), 'committed');
  }));

test('a checkpoint whose sync fails writes the file again from the journal', () =>
  each(async (world) => {
    const committer = await world.open('always');
    const writer = world.writer(committer);
    writer.write('a/1.blk', 0, 'first ');
    await writer.committed();
    writer.write('a/1.blk', 6, 'second');
    await writer.committed();
    world.platform.disk.fail('sync', 'EIO', { path: '1.blk' });
    await world.sleep(5500);
    assert.equal(committer.file('a/1.blk').sealed, true);
    assert.match(committer.error ?? '', /cannot be synced.*EIO/);
    await world.sleep(6000);
    assert.equal(committer.error, undefined);
    await committer.close();
    world.crash();
    assert.equal(world.content('a/1.blk'), 'first second');
  }));

test('EMFILE closes other files and tries again', () =>
  each(async (world) => {
    const { disk } = world.platform;
    disk.shortWrites = 0;
    const committer = await world.open('always');
    const writer = world.writer(committer);
    disk.handlesMax = disk.openHandles + 4;
    for (let round = 0; round < 3; round++) {
      for (let i = 0; i < 20; i++) writer.write(`a/${i}.blk`, round, 'x');
      writer.replace('b/o.dat', `${round}`);
      await writer.committed();
      await world.sleep(100);
      assert.equal(committer.error, undefined);
    }
    for (let i = 0; i < 20; i++) {
      assert.equal(await world.readThrough(committer, `a/${i}.blk`), 'xxx');
    }
    await committer.close();
    world.crash();
    assert.equal(world.content('a/19.blk'), 'xxx');
  }));

test('no more files are open than the limit says', async () => {
  await new CommitWorld(1).run(async (world) => {
    const { disk } = world.platform;
    const committer = await world.open('always', { openFilesMax: 5 });
    const writer = world.writer(committer);
    for (let i = 0; i < 40; i++) writer.write(`a/${i}.blk`, 0, 'x');
    await writer.committed();
    await world.sleep(300);
    // Those of the journal come on top.
    assert.ok(disk.openHandles <= 5 + 4, `${disk.openHandles} are open`);
  });
});

test('damage before the last group is reported, the rest replayed, and the segment kept', async () => {
  await new CommitWorld(7).run(async (world) => {
    const writer = world.writer(await world.open('always'));
    for (const name of ['one', 'two', 'three']) {
      writer.write(`a/${name}`, 0, name);
      await writer.committed();
    }
    world.crash();
    const [segment] = world.journalFiles() as [string];
    const path = `${storeDirectory}/${journalDirectoryName}/${segment}`;
    // The first batch is that of the start; damage the one of "two".
    world.platform.disk.flipBit(path, 8 * (2 * batchAlignment + 70));
    const again = await world.open('always');
    assert.equal(world.content('a/one'), 'one');
    assert.equal(world.content('a/three'), 'three');
    assert.equal(world.log.length, 1);
    assert.match(world.log[0] ?? '', /groups 3 to 3 of the journal are damaged/);
    assert.ok(world.journalFiles().includes(`${segment}.damaged`));
    await again.close();
    assert.deepEqual(world.journalFiles(), [`${segment}.damaged`]);
  });
});

test('bits that flip anywhere in a journal are never taken for content', async () => {
  for (const seed of seeds) {
    await new CommitWorld(seed).run(async (world) => {
      const writer = world.writer(await world.open('always', { segmentBytes: 32_768 }));
      for (let i = 0; i < 5; i++) {
        writer.write(`a/${i}`, 0, `content of ${i}`);
        await writer.committed();
      }
      world.crash();
      const [segment] = world.journalFiles() as [string];
      const path = `${storeDirectory}/${journalDirectoryName}/${segment}`;
      for (let i = 0; i < 8; i++) {
        world.platform.disk.flipBit(path, 8 * world.random.below(6 * batchAlignment));
      }
      await world.open('always');
      for (let i = 0; i < 5; i++) {
        const found = world.content(`a/${i}`);
        assert.ok(found === '' || found === `content of ${i}`, found);
      }
    });
  }
});

test('bytes of a client that look like a group are none', async () => {
  await new CommitWorld(8).run(async (world) => {
    const entry = {
      kind: entryKinds.write,
      path: 'a/victim',
      position: 0,
      bytes: Buffer.from('forged'),
    };
    const head = { sequence: 50, base: 50, segment: 50, unsynced: false, id: Buffer.alloc(8) };
    const forged = Buffer.concat(encodeBatch(head, [entry]));
    const writer = world.writer(await world.open('always'));
    writer.write('a/victim', 0, 'real');
    await writer.committed();
    // It begins where a batch could, and the one around it is damaged later.
    const before = batchHeadBytes + entryHeadBytes + 'b/1.blk'.length;
    writer.write('b/1.blk', 0, 'p'.repeat(batchAlignment - before) + forged.toString('latin1'));
    await writer.committed();
    world.crash();
    const path = `${storeDirectory}/${journalDirectoryName}/${world.journalFiles()[0]}`;
    world.platform.disk.flipBit(path, 8 * (2 * batchAlignment + 100));
    await world.open('always');
    assert.equal(world.content('a/victim'), 'real');
  });
});

for (const length of [1, 2, 3]) {
  test(`a segment whose first write ended after ${length} bytes is neither damaged nor of another version`, async () => {
    await new CommitWorld(9).run(async (world) => {
      const writer = world.writer(await world.open('always'));
      writer.write('a/1.blk', 0, 'kept');
      await writer.committed();
      world.crash();
      const torn = Buffer.alloc(2 * batchAlignment);
      torn.write('TNJ1'.slice(0, length));
      const directory = `${storeDirectory}/${journalDirectoryName}`;
      world.platform.disk.writeFileSync(`${directory}/99.journal`, torn);
      await world.open('always');
      assert.equal(world.content('a/1.blk'), 'kept');
      assert.equal(world.platform.disk.existsSync(`${directory}/99.journal.damaged`), false);
    });
  });
}

test('a journal that another version left in use is neither read nor removed', async () => {
  await new CommitWorld(9).run(async (world) => {
    const writer = world.writer(await world.open('always'));
    writer.write('a/1.blk', 0, 'kept');
    await writer.committed();
    world.crash();
    const [segment] = world.journalFiles() as [string];
    const path = `${storeDirectory}/${journalDirectoryName}/${segment}`;
    const bytes = Buffer.from(world.platform.disk.readFileSync(path));
    const later = Buffer.from(bytes);
    for (let at = 0; at < later.length; at += batchAlignment) {
      if (later[at] !== 0) later[at + 3] = '2'.charCodeAt(0);
    }
    world.platform.disk.writeFileSync(path, later);
    await assert.rejects(
      world.open('always'),
      /another version of tnatsd.*start that version once and shut it down/,
    );
    assert.deepEqual(world.platform.disk.readFileSync(path), later);
    world.platform.disk.writeFileSync(path, bytes);
    await world.open('always');
    assert.equal(world.content('a/1.blk'), 'kept');
  });
});

test('a file that is no journal is put aside, and told of', async () => {
  await new CommitWorld(10).run(async (world) => {
    await (await world.open('always')).close();
    const directory = `${storeDirectory}/${journalDirectoryName}`;
    await world.platform.disk.mkdir(directory);
    world.platform.disk.writeFileSync(`${directory}/7.journal`, 'somebody keeps notes here');
    const committer = await world.open('always');
    assert.match(world.log.join(), /7\.journal is not a journal/);
    await committer.close();
    assert.deepEqual(world.journalFiles(), ['7.journal.damaged']);
  });
});

test('on a full disk the journal goes on where it ended, and files get what is theirs later', () =>
  each(async (world, seed) => {
    const { disk } = world.platform;
    const mode = seed % 2 === 0 ? 'always' : 'interval';
    const rules = { segmentBytes: 131_072, largeAppendBytes: 3000 };
    const large = 'large'.repeat(1000);
    const writer = world.writer(await world.open(mode, rules));
    writer.write('a/1.blk', 0, 'one ');
    writer.note('key', 'note');
    await writer.committed();
    for (const at of [0, 5000]) {
      writer.write('a/2.blk', at, large);
      await writer.committed();
    }
    await world.sleep(100);
    disk.capacityBytes = disk.usedBytes;
    writer.write('a/1.blk', 4, 'two '.repeat(500));
    writer.write('a/2.blk', 10_000, '!');
    writer.replace('b/o.dat', 'state');
    await writer.committed();
    for (let life = 1; life <= 3; life++) {
      world.kill();
      await world.sleep(100);
      // What gets free is taken by somebody else at once.
      world.onOperation = () => {
        disk.capacityBytes = disk.usedBytes;
        return true;
      };
      const committer = await world.open(mode, rules);
      assert.deepEqual(committer.takeNotes('key').map(String), ['note']);
      assert.equal(await world.readThrough(committer, 'a/1.blk'), `one ${'two '.repeat(500)}`);
      assert.equal(await world.readThrough(committer, 'a/2.blk'), `${large}${large}!`);
      assert.equal(
        await world.readThrough(committer, 'b/o.dat'),
        'state'.padEnd(5 + life - 1, '!'),
      );
      const next = world.writer(committer);
      next.replace('b/o.dat', 'state'.padEnd(5 + life, '!'));
      await next.committed();
    }
    world.kill();
    await world.sleep(10);
    world.onOperation = () => true;
    world.healDisk();
    const last = await world.open(mode, rules);
    last.dropNotes('key');
    await last.close();
    assert.equal(world.content('a/1.blk'), `one ${'two '.repeat(500)}`);
    assert.equal(world.content('a/2.blk'), `${large}${large}!`);
    assert.equal(world.content('b/o.dat'), 'state!!!');
    assert.deepEqual(world.journalFiles(), []);
    assert.equal(world.exists(journalDirectoryName), false);
  }));

for (const [operation, text] of [
  ['write', 'written'],
  ['sync', 'synced'],
] as const) {
  test(`files that cannot be ${text} for the same reason are logged once`, () =>
    each(async (world) => {
      const committer = await world.open('always');
      const writer = world.writer(committer);
      world.platform.disk.fail(operation, 'EIO', { path: '.blk', times: Number.POSITIVE_INFINITY });
      for (let n = 1; n <= 4; n++) {
        writer.write(`a/${n}.blk`, 0, 'committed');
        await writer.committed();
        await world.sleep(6000);
      }
      assert.equal(world.log.filter((line) => line.includes(`cannot be ${text}`)).length, 1);
    }));
}

test('a full disk is known by the code of its error, not by the name of a file', async () => {
  for (const code of ['ENOSPC', 'EDQUOT', 'EIO']) {
    await new CommitWorld(1).run(async (world) => {
      const committer = await world.open('always');
      const writer = world.writer(committer);
      world.platform.disk.fail('write', code, { path: 'ENOSPC.blk', times: 1000 });
      writer.write('a/ENOSPC.blk', 0, 'one');
      await writer.committed();
      await sleep(world.platform.timers, 2000);
      assert.match(committer.error ?? '', /ENOSPC/);
      assert.equal(committer.isOutOfSpace, code !== 'EIO');
    });
  }
});
