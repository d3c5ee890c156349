import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommitWorld, type TestWriter } from '../test-support/commit-world.ts';
import { journalDirectoryName } from './open-committer.ts';

test('what was committed is readable at once, and in the files later', async () => {
  await new CommitWorld(1).run(async (world) => {
    const committer = await world.open('always');
    const writer = world.writer(committer);
    writer.write('a/1.blk', 0, 'hello ');
    writer.write('a/1.blk', 6, 'world');
    writer.replace('a/meta.inf', 'm1');
    await writer.committed();
    assert.equal(await world.readThrough(committer, 'a/1.blk'), 'hello world');
    assert.equal(await committer.file('a/meta.inf').size(), 2);
    assert.equal(world.exists('a/1.blk'), false);
    await world.sleep(100);
    assert.equal(world.content('a/1.blk'), 'hello world');
    assert.equal(world.content('a/meta.inf'), 'm1');
  });
});

test('a gap before a pending write reads as zeros, whatever the buffer held', async () => {
  await new CommitWorld(1).run(async (world) => {
    const committer = await world.open('always');
    const writer = world.writer(committer);
    writer.write('a/1.blk', 3, 'end');
    await writer.committed();
    const buffer = Buffer.from('stale!');
    assert.equal(await committer.file('a/1.blk').read(buffer, 0, 6, 0), 6);
    assert.equal(buffer.toString(), '\0\0\0end');
  });
});

test('a buffer is not given free while a slow read is still to copy from it', async () => {
  await new CommitWorld(1).run(async (world) => {
    const committer = await world.open('always');
    const file = committer.file('a/1.blk');
    const bytes = Buffer.from('hello');
    committer.enlist({
      collect: (group) => group.write(file, 0, bytes),
      onCommitted: () => {},
      onFailed: () => assert.fail(),
    });
    await committer.settled();
    const readFile = Reflect.get(file, 'readFile').bind(file);
    Reflect.set(file, 'readFile', (...args: unknown[]) =>
      world.sleep(500).then(() => readFile(...args)),
    );
    const reading = world.readThrough(committer, 'a/1.blk');
    await world.sleep(200);
    assert.equal(world.content('a/1.blk'), 'hello');
    if (file.isWritten(0, 5)) bytes.fill('x');
    assert.equal(await reading, 'hello');
    assert.ok(file.isWritten(0, 5));
  });
});

test('participants hear in the order of enlisting, and what came meanwhile goes into the next group', async () => {
  await new CommitWorld(2).run(async (world) => {
    const committer = await world.open('always');
    const heard: string[] = [];
    const enlist = (name: string, again: boolean): void => {
      committer.enlist({
        collect: (group) => group.write(committer.file(`a/${name}`), 0, Buffer.from(name)),
        onCommitted: () => {
          heard.push(name);
          if (again) enlist(`${name}'`, false);
        },
        onFailed: () => assert.fail(),
      });
    };
    for (const name of ['x', 'y', 'z']) enlist(name, true);
    await committer.settled();
    assert.deepEqual(heard, ['x', 'y', 'z']);
    await committer.settled();
    assert.deepEqual(heard.slice(3), ["x'", "y'", "z'"]);
  });
});

test('a crash loses nothing that was committed', async () => {
  for (let seed = 1; seed <= 50; seed++) {
    await new CommitWorld(seed).run(async (world) => {
      const writer = world.writer(await world.open('always'));
      writer.write('a/1.blk', 0, 'one');
      writer.replace('a/o.dat', 'first');
      writer.note('c1', 'n1');
      await writer.committed();
      writer.write('a/1.blk', 3, 'two');
      writer.replace('a/o.dat', 'second');
      writer.note('c1', 'n2');
      await writer.committed();
      await world.sleep(world.random.below(60));
      world.crash();
      const again = await world.open('always');
      assert.equal(world.content('a/1.blk'), 'onetwo', `seed ${seed}`);
      assert.equal(world.content('a/o.dat'), 'second');
      assert.deepEqual(again.takeNotes('c1').map(String), ['n1', 'n2']);
      again.dropNotes('c1');
      await again.close();
      const third = await world.open('always');
      assert.deepEqual(third.takeNotes('c1'), []);
      assert.equal(world.content('a/1.blk'), 'onetwo');
    });
  }
});

test('a clean close leaves no journal, and files that are synced', async () => {
  await new CommitWorld(3).run(async (world) => {
    const committer = await world.open('always');
    const writer = world.writer(committer);
    writer.write('a/1.blk', 0, 'kept');
    await writer.committed();
    await committer.close();
    assert.equal(world.exists(journalDirectoryName), false);
    world.crash();
    assert.equal(world.content('a/1.blk'), 'kept');
  });
});

test('notes outlive checkpoints until they are dropped', async () => {
  await new CommitWorld(4).run(async (world) => {
    const committer = await world.open('always');
    const writer = world.writer(committer);
    writer.note('c1', 'n1');
    writer.write('a/1.blk', 0, 'x');
    await writer.committed();
    await world.sleep(20_000);
    writer.note('c1', 'n2');
    writer.note('c2', 'm');
    writer.write('a/1.blk', 1, 'y');
    await writer.committed();
    await world.sleep(20_000);
    committer.dropNotes('c2');
    writer.note('c2', 'm2');
    await writer.committed();
    world.crash();
    const again = await world.open('always');
    assert.deepEqual(again.takeNotes('c1').map(String), ['n1', 'n2']);
    assert.deepEqual(again.takeNotes('c2').map(String), ['m2']);
  });
});

test('interval mode survives the end of the process at once, that of the machine after the interval', async () => {
  await new CommitWorld(5).run(async (world) => {
    const committer = await world.open('interval');
    const writer = world.writer(committer);
    writer.write('a/1.blk', 0, 'hello');
    writer.replace('a/o.dat', 'state');
    writer.note('c', 'note');
    await writer.committed();
    world.kill();
    await world.open('interval');
    assert.equal(world.content('a/1.blk'), 'hello');
    await world.sleep(200_000);
    world.crash();
    const again = await world.open('interval');
    assert.equal(world.content('a/1.blk'), 'hello');
    assert.equal(world.content('a/o.dat'), 'state');
    assert.deepEqual(again.takeNotes('c').map(String), ['note']);
  });
});

for (const mode of ['always', 'interval'] as const) {
  test(`a retired file is not written again by the journal (${mode})`, async () => {
    for (let seed = 1; seed <= 40; seed++) {
      await new CommitWorld(seed).run(async (world) => {
        const committer = await world.open(mode);
        const writer = world.writer(committer);
        writer.write('a/1.blk', 0, 'old content');
        await writer.committed();
        writer.write('b/1.blk', 0, 'a group that a power cut may take alone');
        await writer.committed();
        await committer.retire('a/1.blk');
        await world.replaceFile('a/1.blk', 'new');
        assert.equal(await world.readThrough(committer, 'a/1.blk'), 'new');
        world.crash();
        await world.open(mode);
        assert.equal(world.content('a/1.blk'), 'new', `seed ${seed}`);
      });
    }
  });

  test(`a removed tree stays away (${mode})`, async () => {
    for (let seed = 1; seed <= 40; seed++) {
      await new CommitWorld(seed).run(async (world) => {
        const committer = await world.open(mode);
        const writer = world.writer(committer);
        writer.write('a/1.blk', 0, 'gone');
        writer.write('b/1.blk', 0, 'kept');
        writer.note('a/obs', 'gone too');
        await writer.committed();
        await committer.remove(['a'], () => world.removeTree('a'));
        world.crash();
        const again = await world.open(mode);
        assert.equal(world.exists('a'), false, `seed ${seed}`);
        assert.equal(world.content('b/1.blk'), 'kept');
        assert.deepEqual(again.takeNotes('a/obs'), []);
        assert.deepEqual(world.log, []);
      });
    }
  });
}

test('segments are recycled and the journal stays small', async () => {
  await new CommitWorld(6).run(async (world) => {
    const committer = await world.open('always', { segmentBytes: 32_768, journalBytesMax: 65_536 });
    const writer = world.writer(committer);
    let text = '';
    for (let i = 0; i < 300; i++) {
      const piece = `${i};`.repeat(50);
      writer.write('a/1.blk', text.length, piece);
      text += piece;
      await writer.committed();
    }
    assert.ok(world.journalFiles().length <= 8, world.journalFiles().join());
    world.crash();
    await world.open('always');
    assert.equal(world.content('a/1.blk'), text);
  });
});

test('a file is replaced by its owner with a crash at every single step', async () => {
  let steps = 0;
  let finished = '';
  for (let crashAt = 1; crashAt <= steps + 1; crashAt++) {
    const world = new CommitWorld(crashAt);
    world.platform.disk.shortWrites = 0;
    let count = 0;
    let crashed = false;
    // What has begun at the crash may be done or not.
    world.onOperation = () => {
      if (++count === crashAt) crashed = true;
      return !crashed;
    };
    await world.run(async () => {
      const acked = { file: '', other: '' };
      const work = async (): Promise<void> => {
        const committer = await world.open('always', { checkpointMs: 10 });
        const writer = world.writer(committer);
        const commit = async (file: string, other: string): Promise<void> => {
          if (file !== acked.file) {
            writer.write('a/1.blk', acked.file.length, file.slice(acked.file.length));
          }
          writer.replace('b/o.dat', other);
          await writer.committed();
          acked.file = file;
          acked.other = other;
        };
        await commit('old', '1');
        await commit('old and longer', '2');
        await committer.retire('a/1.blk');
        acked.file = 'either';
        await world.replaceFile('a/1.blk', 'new');
        acked.file = 'new';
        await commit('new too', '3');
        await world.sleep(100);
        await commit('new too, again', '4');
      };
      await Promise.race([work(), world.sleep(600)]);
      steps = Math.max(steps, count);
      finished = acked.file;
      world.crash();
      world.onOperation = () => true;
      await world.open('always');
      const found = world.content('a/1.blk');
      const text = `crash at ${crashAt}: ${found}`;
      if (acked.file === 'either') assert.ok(found === 'old and longer' || found === 'new', text);
      else assert.ok(found.startsWith(acked.file), text);
      assert.ok(
        ['', 'old', 'old and longer', 'new', 'new too', 'new too, again'].includes(found),
        text,
      );
      assert.ok(world.content('b/o.dat') >= acked.other, text);
    });
  }
  assert.equal(finished, 'new too, again', 'the last life had no crash');
});

/** Whether what was staged is committed when the turn ends. */
async function endsInTurn({ platform }: CommitWorld, writer: TestWriter): Promise<boolean> {
  let ended = false;
  void writer.committed().then(() => {
    ended = true;
  });
  await new Promise<void>((resolve) => platform.scheduler.endOfTurn(resolve));
  await Promise.resolve();
  return ended;
}

test('a small group of interval mode ends in the turn that forms it', async () => {
  await new CommitWorld(9).run(async (world) => {
    world.platform.disk.shortWrites = 0;
    const committer = await world.open('interval');
    const writer = world.writer(committer);
    writer.write('a/1.blk', 0, 'one');
    await writer.committed();
    writer.write('a/1.blk', 3, ' two');
    assert.ok(await endsInTurn(world, writer));
    assert.equal(await world.readThrough(committer, 'a/1.blk'), 'one two');
  });
});

test('a small batch that needs a sync does not block the loop', async () => {
  await new CommitWorld(10).run(async (world) => {
    world.platform.disk.shortWrites = 0;
    const writer = world.writer(await world.open('always'));
    writer.write('a/1.blk', 0, 'one');
    assert.equal(await endsInTurn(world, writer), false);
  });
});
