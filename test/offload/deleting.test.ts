import assert from 'node:assert/strict';
import { test } from 'node:test';
import { s3Error } from './loopback.ts';
import { down, isListing, OffloadWorld, working } from './offload-world.ts';

const { play } = OffloadWorld;
const marksOf = (world: OffloadWorld): string[] =>
  world.files.filter((path) => path.includes('.tnatsd.offload/'));

test('an object goes at the second sweep without messages, and one message keeps it', () =>
  play(async (world) => {
    await world.prepare();
    const foreign = world.keys[0]!.replace(/[^/]+$/, 'notes.txt');
    world.s3.objects.set(foreign, Buffer.from('of the operator'));
    const { keys } = world;
    world.service = ({ method }, pass) => {
      const reply = pass();
      return method === 'DELETE' ? s3Error(404, 'NoSuchKey') : reply;
    };
    await world.ask('STREAM.PURGE.S', { seq: 40 });
    await world.sleep(4900);
    assert.deepEqual(world.keys, keys);
    await world.sleep(30_000);
    assert.deepEqual([world.keys, world.status.error], [keys.slice(1), undefined]);
    await world.assertMessages(50, 40);
  }));

const doubts: Record<string, (world: OffloadWorld) => unknown> = {
  'the listing is cut off': (world) => {
    world.service = (request, pass) =>
      isListing(request) ? { status: 200, body: String(pass().body).slice(0, -30) } : pass();
  },
  'the bucket has newer messages than the store': (world) =>
    world.s3.objects.set(world.keys[2]!.replace('0050-', '0090-'), Buffer.alloc(100)),
  'a backup still needs the messages': (world) =>
    world.account.streams.get('S')!.store.snapshot(['>'], 50),
  'the stream has lost a block of each object': async (world) => {
    await world.js.close();
    for (const path of world.files.filter((one) => /\/[23]\.blk$/.test(one)))
      world.platform.disk.unlinkSync(path);
    await world.start();
    await world.restart();
  },
};

for (const [what, cause] of Object.entries(doubts)) {
  test(`nothing is deleted while ${what}`, () =>
    play(async (world) => {
      await world.prepare();
      await cause(world);
      const { keys } = world;
      await world.ask('STREAM.PURGE.S', { seq: 45 });
      await world.sleep(60_000);
      assert.deepEqual(world.keys, keys);
    }));
}

test('the objects of a deleted stream go after delete_after, even an upload that arrives later', () =>
  play(async (world) => {
    await world.prepare();
    world.service = ({ method }, pass) =>
      method === 'PUT' ? world.sleep(100_000).then(pass) : pass();
    await world.fill(70, 51);
    await world.sleep(1000);
    assert.equal((await world.ask('STREAM.DELETE.S')).success, true);
    const old = world.keys;
    world.service = working;
    await world.crash();
    await world.prepare();
    const others = world.keys.filter((key) => !old.includes(key));
    assert.equal(world.keys.length, old.length + others.length);
    await world.until('the deletion', () => world.keys.length === others.length);
    await world.until('the late upload', () => world.keys.length > others.length);
    world.settings.sweepIntervalMs = 1_000_000;
    await world.sleep(4_100_000);
    assert.deepEqual([world.keys, marksOf(world)], [others, []]);
    await world.assertMessages(50);
  }));

test('a damaged mark deletes nothing', () =>
  play(async (world) => {
    await world.prepare();
    await world.ask('STREAM.DELETE.S');
    world.platform.disk.flipBit(marksOf(world)[0]!, 600);
    await world.sleep(60_000);
    assert.equal(world.keys.length, 3);
  }));

test('the mark of a deletion that did not happen deletes nothing, also while the account is off', () =>
  play(async (world) => {
    await world.prepare();
    const { id } = world.account.streams.get('S')!.offload!;
    await world.js.deletionMarks.around({ id, account: 'A', stream: 'S' }, async () => {});
    await world.sleep(60_000);
    await world.js.removeAccount('A');
    await world.sleep(60_000);
    await world.restart();
    assert.deepEqual(marksOf(world), []);
    await world.assertMessages(50);
  }));

test('the metadata can be dropped only when every message is back', () =>
  play(async (world) => {
    await world.prepare();
    world.service = down;
    await world.configure('UPDATE', { 'tnatsd.offload': 'none' });
    await world.sleep(30_000);
    assert.match(
      `${await world.configure('UPDATE', {})}`,
      /16.91 KB of messages are still only in the bucket/,
    );
    world.service = working;
    await world.until(
      'the way back',
      async () => (await world.configure('UPDATE', {})) === undefined,
    );
    await world.until('an empty bucket', () => world.s3.objects.size === 0);
    await world.assertMessages(50);
  }));
