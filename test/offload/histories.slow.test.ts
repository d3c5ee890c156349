/** A single server that is rolled back, damaged or wiped, and the operator's ways out. An object has 20 messages. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gapEndMin } from '../../src/jetstream/stream/sequence-gap.ts';
import { storeDirectory } from '../../src/jetstream/test-support/api-world.ts';
import { Sweeps } from '../../src/store/offload/sweeps.ts';
import { Patches } from '../sim/replication/patches.ts';
import { imageOf } from './disk-image.ts';
import { rangesOf } from './offload-cluster.ts';
import { down, OffloadWorld, offloaded, payloadOf, upTo, working } from './offload-world.ts';
import { hasMessages, RestoreRig } from './restore-rig.ts';

const { play } = OffloadWorld;
const done = /(^|\n)done$/;

const api = async (world: OffloadWorld, subject: string, body: object = {}) =>
  JSON.parse((await world.request(`$JS.API.${subject}`, Buffer.from(JSON.stringify(body)))).text);
const idOf = async (world: OffloadWorld): Promise<string> =>
  (await api(world, 'STREAM.INFO.S')).config.metadata['_nats.tnatsd.offload_id'];
const giveUp = (world: OffloadWorld, ...range: number[]) =>
  api(world, 'STREAM.MSG.DELETE.S', { tnatsd_give_up: range });

async function loseFiles(world: OffloadWorld, names: RegExp): Promise<void> {
  await world.js.close();
  for (const path of world.files.filter((one) => names.test(one)))
    world.platform.disk.unlinkSync(path);
  await world.start();
}

/** S had 100 messages, and is back at 50. The bucket is down. */
async function rollBack(world: OffloadWorld): Promise<RestoreRig> {
  const rig = new RestoreRig(world);
  await world.prepare();
  const putBack = imageOf(world.platform.disk, storeDirectory);
  await world.fill(100, 51);
  await world.untilOffloaded(90);
  rig.id = await idOf(world);
  rig.noteObjects();
  await world.js.close();
  await putBack(world.platform.disk);
  world.service = down;
  await world.start();
  return rig;
}

async function diverge(world: OffloadWorld): Promise<RestoreRig> {
  const rig = await rollBack(world);
  for (const n of upTo(120, 51)) await world.publish('s.1', payloadOf(-n));
  await world.restart();
  world.service = working;
  await world.sleep(30_000);
  return rig;
}

async function assertDiverged(world: OffloadWorld, first = 1): Promise<void> {
  const sequences = upTo(120, first);
  assert.deepEqual(
    await Promise.all(sequences.map((n) => world.get(n))),
    sequences.map((n) => payloadOf(n > 50 ? -n : n)),
  );
}

test('an old copy that overtakes the bucket unseen gets its own history, and both can be restored', () =>
  play(async (world) => {
    const rig = await diverge(world);
    const id = await idOf(world);
    await world.ask('STREAM.PURGE.S', { seq: 25 });
    await world.crash();
    await world.sleep(60_000);
    assert.deepEqual(world.status.oldHistories, [rig.id]);
    assert.deepEqual(
      world.keys.filter((key) => !key.includes(id)),
      rig.keys,
    );
    assert.match(
      await rig.list(),
      new RegExp(`later history ${id} needs its objects up to sequence 50.*after ${rig.id}`, 's'),
    );
    await rig.loseStore();
    assert.match(await rig.restore({ id }), /96 messages.*done$/s);
    await rig.startServer();
    await assertDiverged(world, 25);
    await rig.loseStore();
    assert.match(await rig.restore(), done);
    await rig.startServer();
    await world.assertMessages(100);
  }));

test('an old copy that is deleted before it has seen the bucket deletes nothing', () =>
  play(async (world) => {
    const rig = await rollBack(world);
    await world.fill(120, 51);
    await world.ask('STREAM.DELETE.S');
    world.service = working;
    await world.sleep(100_000);
    rig.assertOldUnchanged();
    assert.match(world.warnings.at(-1)!, /messages that this store never had/);
  }));

test('discarding the old history hands its remaining objects to the stream', () =>
  play(async (world) => {
    const rig = await diverge(world);
    const oldKeys = () => world.keys.filter((key) => key.includes(rig.id));
    assert.match(await rig.discard({ id: await idOf(world) }), /^error: \w+ may still be in use/);
    assert.match(
      await rig.discard({ isConfirmed: false }),
      /Keeping 3 objects.*would delete 3 objects/s,
    );
    rig.assertOldUnchanged();
    assert.match(await rig.discard(), /deleted 3 objects/);
    assert.match(await rig.discard(), /deleted 0 objects/);
    await world.restart();
    await assertDiverged(world);
    await world.ask('STREAM.PURGE.S', { seq: 25 });
    await world.sleep(30_000);
    assert.deepEqual([world.status.oldHistories, oldKeys()], [[], rig.keys.slice(1, 3)]);
    await world.ask('STREAM.DELETE.S');
    await world.until('an empty bucket', () => world.s3.objects.size === 0);
  }));

test('a stream that loses its lineage goes on, and after a fork it finds its objects again', async () => {
  await play(async (world) => {
    await world.prepare();
    const [id, { keys }] = [await idOf(world), world];
    await loseFiles(world, /lineage/);
    await world.sleep(30_000);
    assert.deepEqual([await idOf(world), world.keys], [id, keys]);
  });
  await play(async (world) => {
    const rig = await diverge(world);
    rig.noteObjects();
    await loseFiles(world, /lineage/);
    await world.sleep(60_000);
    await assertDiverged(world);
    rig.assertOldUnchanged();
    const id = await idOf(world);
    await rig.loseStore();
    assert.match(await rig.restore({ id }), done);
    await rig.startServer();
    await assertDiverged(world);
  });
});

test('a stream that is created again reports its lost predecessor, but not a deleted one', () =>
  play(async (world) => {
    await world.prepare();
    await world.ask('STREAM.DELETE.S');
    await world.prepare();
    await world.sleep(10_000);
    assert.deepEqual(world.status.oldHistories, []);
    const rig = await RestoreRig.afterLoss(world);
    await world.sleep(10_000);
    assert.match(await rig.discard(), /^error: no later history/);
    await rig.startServer();
    await world.prepare();
    await world.sleep(10_000);
    assert.deepEqual(world.status.oldHistories, [rig.id]);
    assert.match(await rig.discard(), done);
    await world.sleep(10_000);
    assert.deepEqual(world.status.oldHistories, []);
  }));

test('the object of a block that was lost unnoticed stays until the operator gives it up', () =>
  play(async (world) => {
    await world.prepare();
    const { keys } = world;
    await loseFiles(world, /\/1\.blk|\.db$/);
    await world.ask('STREAM.PURGE.S', { seq: 45 });
    await world.restart();
    await world.sleep(60_000);
    assert.deepEqual(world.keys, [keys[0], keys[2]]);
    assert.deepEqual(world.status.kept, { first: 1, last: 20, count: 1, claimant: '' });
    assert.equal((await giveUp(world, 1, 50)).objects, 1);
    await world.sleep(20_000);
    assert.deepEqual([world.keys, world.status.kept], [[keys[2]], undefined]);
    await world.assertMessages(50, 45);
  }));

test('the record replaces a ledger that is lost', () =>
  play(async (world) => {
    await world.prepare();
    await world.ask('STREAM.PURGE.S', { seq: 15 });
    await loseFiles(world, /removed\.tnatsd/);
    await world.ask('STREAM.PURGE.S');
    await world.until('the sweep', () => world.keys.length === 0);
  }));

test('a filtered mirror deletes its objects, although it never had most of their sequences', () =>
  play(async (world) => {
    await world.configure('CREATE', {}, { name: 'O' });
    await world.configure('CREATE', offloaded, {
      subjects: [],
      max_age: 30e9,
      mirror: { name: 'O', filter_subject: 's.1' },
    });
    await world.fill(300);
    await world.until('the uploads', () => world.keys.length > 1);
    await world.until('the sweep', () => world.keys.length === 0);
  }));

test('the remedy for a missing object removes only the messages that cannot be read', () =>
  play(async (world) => {
    await world.prepare(100, { deny_delete: true });
    world.s3.objects.get(world.keys[3]!)![2500]! ^= 1;
    world.s3.objects.delete(world.keys[1]!);
    await world.restart();
    await world.sleep(10_000);
    assert.deepEqual(world.status.missingRange, { first: 21, last: 40 });
    assert.match((await giveUp(world, 40, 21)).error.description, /takes a first and a last/);
    world.service = down;
    assert.match((await giveUp(world, 1, 100)).error.description, /503/);
    world.service = working;
    assert.equal((await giveUp(world, 1, 100)).messages, 24);
    const isLost = (n: number) => (n > 20 && n <= 40) || (n > 64 && n <= 68);
    for (const n of upTo(100)) assert.equal(await world.get(n), isLost(n) ? '404' : payloadOf(n));
    assert.equal(world.status.missing, undefined);
  }));

const allLocal = { ...offloaded, 'tnatsd.offload.local_bytes': '1GB' };

for (const fate of ['dropped', 'spoiled', 'deleted later']) {
  test(`an object that is ${fate} is uploaded again, although its messages stay on disk`, () =>
    play(async (world) => {
      world.service = ({ method, url }, pass) => {
        const reply = pass();
        if (method !== 'PUT' || !hasMessages(url)) return reply;
        const key = url.replace('/logs/', '');
        if (fate === 'spoiled')
          world.s3.objects.set(key, Buffer.from(world.s3.objects.get(key)!).fill(0, 50, 60));
        else
          world.platform.timers.after(fate === 'dropped' ? 0 : 3000, () =>
            world.s3.objects.delete(key),
          );
        world.service = working;
        return reply;
      };
      await world.configure('CREATE', allLocal);
      await world.fill(100);
      await world.sleep(20_000);
      const rig = await RestoreRig.afterLoss(world);
      assert.match(await rig.restore(), /100 messages.*done$/s);
    }));
}

test('a backup has the newest messages uploaded, and a damaged object replaced', () =>
  play(async (world) => {
    const upload = async () => {
      let response = { uploaded: false, error: { description: '' } };
      while (response.uploaded === false)
        response = await api(world, 'STREAM.SNAPSHOT.S', { tnatsd_upload_through: 45 });
      return response;
    };
    world.settings.uploadAfterMs = 3_600_000;
    await world.configure('CREATE', allLocal);
    await world.fill(45);
    await world.sleep(10_000);
    assert.ok(world.status.waitingBytes > 0);
    world.s3.objects.get(world.keys[0]!)![50]! ^= 1;
    world.service = down;
    assert.match((await upload()).error.description, /503/);
    world.service = working;
    assert.equal((await upload()).uploaded, true);
    assert.equal(world.status.waitingBytes, 0);
    const rig = await RestoreRig.afterLoss(world);
    assert.match(await rig.restore(), /45 messages.*done$/s);
  }));

test('a backup downloads only the objects whose messages are still on disk', () =>
  play(async (world) => {
    await world.prepare();
    const before = world.s3.requests.length;
    assert.equal(
      (await api(world, 'STREAM.SNAPSHOT.S', { tnatsd_upload_through: 50 })).uploaded,
      true,
    );
    const urls = world.s3.requests.slice(before).map(({ url }) => url);
    assert.deepEqual(new Set(urls.filter(hasMessages)), new Set([`/logs/${world.keys[2]}`]));
  }));

test('a restore leaves out what was purged, explains its gaps, and uses no sequence again', () =>
  play(async (world) => {
    await world.prepare(100);
    await world.ask('STREAM.PURGE.S', { filter: 's.3' });
    for (const seq of [...upTo(40, 21), ...upTo(100, 81)])
      await world.ask('STREAM.MSG.DELETE.S', { seq, no_erase: true });
    await world.until('the sweep', () => world.keys.length === 3);
    const all = () => Promise.all(upTo(100).map((n) => world.get(n)));
    const before = await all();
    const rig = await RestoreRig.afterLoss(world);
    assert.match(await rig.restore(), done);
    await rig.startServer();
    assert.deepEqual(await all(), before);
    assert.ok((await world.publish('s.1')).seq! > gapEndMin);
    await rig.loseStore();
    assert.match(await rig.restore({ includesRemoved: true, allowsGaps: true }), /60 messages/);
    for (const [key, bytes] of world.s3.objects) if (key.includes('/record-')) bytes[20]! ^= 1;
    assert.match(await rig.restore(), /^error: the record of what was removed cannot be read/);
  }));

test('a restored stream is restored again without a flag for its gap, and uses no sequence twice', () =>
  play(async (world) => {
    await world.prepare(50);
    let last = 0;
    for (const count of [50, 51, 52]) {
      const rig = new RestoreRig(world);
      rig.id = await idOf(world);
      await rig.loseStore();
      assert.match(await rig.restore(), RegExp(`: ${count} messages.*done$`, 's'));
      await rig.startServer();
      const { seq = 0 } = await world.publish('s.1');
      assert.ok(seq > Math.max(last, gapEndMin));
      last = seq;
      await api(world, 'STREAM.SNAPSHOT.S', { tnatsd_upload_through: seq });
    }
  }));

test('a restore has every key, also one that is overwritten all the time', () =>
  play(async (world) => {
    await world.configure('CREATE', offloaded, { max_msgs_per_subject: 1 });
    await world.fill(7);
    await world.sleep(5000);
    for (const n of upTo(300)) {
      await world.publish(`s.${n % 2}`, payloadOf(n));
      await world.sleep(50);
    }
    const rig = new RestoreRig(world);
    rig.id = await idOf(world);
    await rig.loseStore();
    assert.match(await rig.restore(), /: 7 messages.*done$/s);
  }));

test('a value that is overwritten while uploads fail stays in the bucket, also after a restart', () =>
  play(async (world) => {
    await world.configure('CREATE', offloaded, {
      max_msgs_per_subject: 1,
      allow_rollup_hdrs: true,
    });
    await world.fill(2);
    await world.sleep(5000);
    world.service = (request, pass) =>
      (request.method === 'PUT' && hasMessages(request.url) ? down : working)(request, pass);
    await world.publish('s.1', 'new');
    await world.restart();
    await world.publish('s.2', 'new', 'Nats-Rollup: sub');
    await world.sleep(60_000);
    const rig = new RestoreRig(world);
    rig.id = await idOf(world);
    await rig.loseStore();
    world.service = working;
    assert.match(await rig.restore(), /: 2 messages.*done$/s);
  }));

test('a key-value store that is never at rest deletes its old objects', () =>
  play(async (world) => {
    await world.configure('CREATE', offloaded, { max_msgs_per_subject: 1 });
    for (const n of upTo(6000)) {
      await world.publish(`s.${n % 5}`, 'x');
      await world.sleep(10);
    }
    assert.ok(rangesOf(world.keys)[0]![0]! > 3000, world.keys.join());
  }));

for (const count of [0, 50]) {
  test(`a stream that is empty after ${count} messages can be restored`, () =>
    play(async (world) => {
      await world.configure('CREATE', offloaded);
      await world.fill(count);
      await world.sleep(3000);
      await world.ask('STREAM.PURGE.S');
      await api(world, 'STREAM.SNAPSHOT.S', { tnatsd_upload_through: count });
      const rig = await RestoreRig.afterLoss(world);
      assert.match(await rig.list(), / A +S /);
      assert.match(await rig.restore(), /: 0 messages.*done$/s);
      await rig.startServer();
      assert.ok((await world.publish('s.1')).seq! > gapEndMin);
    }));
}

test('a stream that denies deletes can give up objects, and a restore warns of their messages', () =>
  play(async (world) => {
    await world.prepare(50, { deny_delete: true, deny_purge: true });
    await loseFiles(world, /\/[12]\.blk|\.db$/);
    await world.sleep(30_000);
    const rig = new RestoreRig(world);
    assert.match(
      await rig.restore({ id: await idOf(world) }),
      /50 messages.*had only 30 messages, from sequence 21/s,
    );
    assert.equal((await giveUp(world, 1, 20)).objects, 1);
  }));

test('a failed assertion keeps the object', (t) =>
  play(async (world) => {
    const patches = new Patches();
    t.after(() => patches.undo());
    await world.prepare();
    await world.ask('STREAM.PURGE.S', { seq: 15 });
    patches.around(Sweeps, 'factsOf', async (_, factsOf) => ({
      ...(await factsOf()),
      isInUse: false,
      evidence: 'record',
    }));
    await world.sleep(30_000);
    assert.match(
      `${world.status.error}`,
      /assertion failed: the stream has no message of a deleted/,
    );
    assert.equal(world.keys.length, 3);
  }));

test('a failed assertion keeps the block', (t) =>
  play(async (world) => {
    // The comparison passes, and the copy changes before the stub is made.
    const compare = Buffer.prototype.compare;
    t.mock.method(
      Buffer.prototype,
      'compare',
      function (this: Buffer, ...args: [Buffer, number, number]) {
        const order = Reflect.apply(compare, this, args);
        if (args.length > 3 && args[2] - args[1] > 400) args[0][args[2] - 1]! ^= 1;
        return order;
      },
    );
    await world.configure('CREATE', offloaded);
    await world.fill(50);
    await world.sleep(10_000);
    assert.match(
      `${world.status.error}`,
      /assertion failed: a reader finds the message of a new stub/,
    );
    assert.equal(world.status.offloadedBytes, 0);
    await world.assertMessages(50);
  }));
