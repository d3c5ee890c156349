import assert from 'node:assert/strict';
import { test } from 'node:test';
import { s3Error } from './loopback.ts';
import { down, OffloadWorld, offloaded, payloadOf, working } from './offload-world.ts';
import { isBookkeeping } from './sim-s3.ts';

const { play } = OffloadWorld;

test('a stream that cannot be offloaded, a wrong value and a missing block each get their error', () =>
  play(async (world) => {
    const rows: [object, object, RegExp][] = [
      [offloaded, { storage: 'memory' }, /needs storage "file"/],
      [offloaded, { retention: 'workqueue' }, /needs retention "limits"/],
      [offloaded, { allow_msg_counter: true }, /cannot be used with allow_msg_counter/],
      [offloaded, { allow_msg_schedules: true }, /cannot be used with allow_msg_schedules/],
      [{ 'tnatsd.offload': 'yes' }, {}, /takes "s3" or "none", not "yes"/],
      [{ 'tnatsd.offload.local_bytes': '1MB' }, {}, /needs tnatsd.offload$/],
      ...['0', '-1', '', '1 XB', '1e9', '99999999TB'].map((text): [object, object, RegExp] => [
        { ...offloaded, 'tnatsd.offload.local_bytes': text },
        {},
        /takes a positive size/,
      ]),
    ];
    for (const [metadata, more, error] of rows)
      assert.match(`${await world.configure('CREATE', metadata, more)}`, error);
    world.settings.accounts = ['B'];
    assert.match(
      `${await world.configure('CREATE', offloaded)}`,
      /the account A is not in "accounts"/,
    );
    world.options.jetstream.offload = undefined;
    await world.configure('CREATE', {});
    assert.match(`${await world.configure('UPDATE', offloaded)}`, /has no offload block/);
  }));

test('the server chooses the id, and no request changes, shares or drops it', () =>
  play(async (world) => {
    await world.prepare();
    const metadataOf = async (name: string) =>
      (await world.ask(`STREAM.INFO.${name}`)).config!.metadata as Record<string, string>;
    const [first, id] = [await metadataOf('S'), '_nats.tnatsd.offload_id'];
    assert.ok(world.keys[0]!.startsWith(`prod/${first[id]}/0000000000000001-`));
    assert.equal(await world.configure('CREATE', offloaded), undefined);
    assert.equal(
      await world.configure('UPDATE', { ...offloaded, [id]: 'a'.repeat(32) }),
      undefined,
    );
    assert.match(`${await world.configure('UPDATE', {})}`, /missing metadata tnatsd.offload/);
    assert.match(
      `${await world.configure('UPDATE', { 'tnatsd.offload': 'none' }, { retention: 'interest' })}`,
      /needs retention/,
    );
    assert.deepEqual(await metadataOf('S'), first);
    await world.configure('CREATE', first, { name: 'COPY', subjects: ['c'] });
    assert.notEqual((await metadataOf('COPY'))[id], first[id]);
  }));

test('a few messages are uploaded after upload_after, also across a restart', () =>
  play(async (world) => {
    world.settings.uploadAfterMs = 60_000;
    await world.configure('CREATE', offloaded);
    await world.fill(3);
    await world.sleep(40_000);
    await world.restart();
    await world.sleep(15_000);
    assert.deepEqual([world.keys.length, world.status.waitingBytes], [0, 3 * 433]);
    await world.sleep(10_000);
    assert.deepEqual([world.keys.length, world.status.waitingBytes], [1, 0]);
  }));

test('a block stays whole if the bucket confirms an upload and drops it', () =>
  play(async (world) => {
    world.service = ({ method, url }, pass) =>
      method === 'PUT' && !isBookkeeping(url) ? { status: 200 } : pass();
    await world.configure('CREATE', offloaded);
    await world.fill(50);
    await world.sleep(60_000);
    assert.equal(world.status.offloadedBytes, 0);
    assert.match(`${world.status.error}`, /is missing, so its messages stay on disk/);
    await world.assertMessages(50);
    world.service = working;
    await world.untilOffloaded(40);
    assert.equal(world.status.error, undefined);
    await world.assertMessages(50);
  }));

test('uploads resume after a purge during an outage', () =>
  play(async (world) => {
    await world.prepare();
    world.service = down;
    await world.fill(100, 51);
    await world.sleep(10_000);
    assert.match(`${world.status.error}`, /status 503 SlowDown/);
    await world.ask('STREAM.PURGE.S', { seq: 66 });
    world.service = working;
    await world.untilOffloaded(25);
    await world.assertMessages(100, 66);
  }));

test('uploads whose responses are lost are found, and not repeated without end', () =>
  play(async (world) => {
    world.service = ({ method }, pass) => {
      const reply = pass();
      return method === 'PUT' ? s3Error(500, 'InternalError') : reply;
    };
    await world.prepare();
    await world.crash();
    await world.sleep(60_000);
    assert.equal(world.keys.length, 3);
    await world.assertMessages(50);
  }));

test('the limits of the stream count whole messages, and those of the server what is on disk', () =>
  play(async (world) => {
    world.js.maxStore = 40_000;
    assert.equal(await world.configure('CREATE', offloaded, { max_bytes: 200 * 433 }), undefined);
    await world.fill(50);
    // So small a store has smaller blocks.
    await world.until('stubs', () => world.status.offloadedBytes >= 40 * 433);
    assert.equal(world.js.reserved.file, 1024n);
    for (let last = 100; last <= 300; last += 50) {
      await world.fill(last, last - 49);
      await world.sleep(5000);
    }
    await world.configure('UPDATE', { 'tnatsd.offload': 'none' });
    await world.until('the limit', () => /exceed max_file_store/.test(`${world.status.error}`));
    assert.ok(world.js.usedStore <= 40_000);
    await world.crash();
    assert.equal(world.account.usage.store, 200 * 433);
    await world.assertMessages(300, 101);
  }));

for (const free of [200_000, 230_000, 260_000, 290_000, 300_000, 310_000, 340_000])
  test(`a disk whose last ${free} bytes have filled up during an outage is freed afterwards`, () =>
    play(async (world) => {
      const { disk } = world.platform;
      await world.prepare();
      world.service = down;
      disk.capacityBytes = disk.usedBytes + free;
      let last = 50;
      while ((await world.publish(`s.${(last + 1) % 7}`, payloadOf(last + 1))).seq === last + 1)
        last++;
      await world.sleep(10_000);
      disk.capacityBytes = disk.usedBytes;
      world.service = working;
      await world.until('stubs', () => world.status.offloadedBytes > (last - 30) * 433);
      await world.assertMessages(last);
      await world.until('room', async () => (await world.publish('s.0')).error === undefined);
    }));

test('objects are encrypted, and a former key stays readable', () =>
  play(async (world) => {
    world.settings.key = 'first';
    await world.prepare();
    for (const object of world.s3.objects.values())
      assert.ok(!object.includes(payloadOf(1).slice(0, 20)) && !object.includes('subjects'));
    world.settings.key = 'second';
    await world.js.close();
    world.options.jetstream.key = 'of the store';
    await world.start();
    assert.equal(await world.get(1), '503');
    assert.match(
      `${world.status.missing}`,
      /needs a key that is neither in "key" nor in "old_keys"/,
    );
    world.settings.oldKeys = ['first'];
    await world.fill(100, 51);
    await world.untilOffloaded(90);
    await world.assertMessages(100);
  }));
