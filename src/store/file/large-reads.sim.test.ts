/** Reads from a stream that is much larger than the cache: what they find, and how much they load for it. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { storeSizes } from '../sizes.ts';
import type { StoreConfig } from '../stream-store.ts';
import { bench, into, msg, openBench, runUntil } from '../test-support/store-testing.ts';
import { BlockCache } from './block-cache.ts';
import { Segment } from './segment.ts';
import type { FileStoreParts } from './store-parts.ts';

const keys = 20_000;
const keyOf = (n: number): string => `kv.g${n % 100}.k${Math.floor(n / 100)}`;
const storedValue = (n: number): string => `value ${n};`.padEnd(600, '.');
const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));

/** Key `n` has sequence `n + 1`. About a hundred segments, of which the cache holds eight. */
async function filled(
  t: TestContext,
  parts: Partial<FileStoreParts> = {},
  config: Partial<StoreConfig> = {},
) {
  const one = bench(1, { cache: new BlockCache(1 << 20), ...parts });
  one.platform.time.settleByTurns();
  const until = <T>(promise: Promise<T>): Promise<T> => runUntil(one.platform, promise);
  const store = await until(openBench(one, config));
  for (let n = 0; n < keys; n++) {
    store.stage(msg(keyOf(n), storedValue(n)));
    if (n % 1000 === 999) await until(store.settled());
  }
  await until(store.maintain());
  const loads = t.mock.method(Segment.prototype, 'index');
  const get = async (n: number): Promise<string> => {
    while (store.readLast(keyOf(n), into) === 'cold') await store.warmLast(keyOf(n));
    const result = store.readLast(keyOf(n), into);
    return result === 'ok' ? into.payload().toString() : result;
  };
  const walk = async (
    filters: string[],
    onMatch?: (sequence: number) => Promise<void> | undefined,
  ) => {
    const found: number[] = [];
    for (let from = 1; ;) {
      const result = store.readNext(from, filters, into);
      if (result === 'cold') await store.warmNext(from, filters);
      else if (result !== 'ok') return found;
      else {
        found.push(into.sequence);
        from = into.sequence + 1;
        await onMatch?.(from - 1);
      }
    }
  };
  return { one, store, until, loads: loads.mock, get, walk };
}

for (const cipher of [undefined, 'aes', 'chacha'] as const) {
  test(`gets here and there load few segments, cipher ${cipher}`, async (t) => {
    const encryption = cipher && { key: 'secret', cipher, account: '$G' };
    const { until, loads, get } = await filled(t, { encryption });
    for (const n of times(200, (i) => (i * 431) % keys))
      assert.equal(await until(get(n)), storedValue(n));
    assert.ok(loads.callCount() < 10, `${loads.callCount()} segments`);
  });
}

test('many gets here and there read only their records, and notice a wrong length', async (t) => {
  const { one, store, until, loads, get } = await filled(t, { cache: new BlockCache(4 << 20) });
  const getAll = async (from: number) => {
    // The last block has no index yet.
    for (const n of times(200, (i) => ((from + i) * 431) % (keys / 2)))
      assert.equal(await until(get(n)), storedValue(n));
  };
  await getAll(0);
  const besideLoads = () => one.committer.bytesRead - loads.callCount() * storeSizes.segmentBytes;
  const before = besideLoads();
  await getAll(200);
  const perGet = (besideLoads() - before) / 200;
  assert.ok(perGet < 1000, `${perGet} bytes for each get`);
  // The record's checksum does not cover the length of its subject.
  const file = `${one.parts.directory}/msgs/1.blk`;
  const cold = times(40, (i) => i * 250).find((n) => store.read(n + 1, into) === 'cold')!;
  const subjectAt = one.platform.disk.readFileSync(file).indexOf(`${keyOf(cold)}value`);
  one.platform.disk.flipBit(file, 8 * (subjectAt - 2));
  assert.equal(await until(get(cold)), storedValue(cold));
  await until(store.settled());
  assert.equal(one.listener.damage.length, 1);
});

test('gets in order load whole segments, and use their memory again', async (t) => {
  const { one, until, loads, get } = await filled(t);
  const { reads } = one.committer;
  for (let n = 0; n < 10_000; n += 5) assert.equal(await until(get(n)), storedValue(n));
  assert.ok(one.committer.reads - reads < loads.callCount() + 5);
  // Five times through the stream, with three gets in each segment.
  const made = t.mock.method(Buffer, 'allocUnsafeSlow');
  for (let i = 0; i < 1500; i++) await until(get((i * 70) % keys));
  assert.ok(made.mock.callCount() < 30, `${made.mock.callCount()} buffers`);
});

test('more gets at once than are read singly are all answered', async (t) => {
  const { until, get } = await filled(t);
  const wanted = times(4 * storeSizes.singleReads, (i) => (i * 431) % keys);
  assert.deepEqual(await until(Promise.all(wanted.map(get))), wanted.map(storedValue));
});

test('who needs more messages at once than are kept singly gets them in the end', async (t) => {
  const cache = new BlockCache();
  const { one, store, until } = await filled(t, { cache });
  cache.sweep();
  cache.sweep();
  const wanted = times(
    storeSizes.singleRecords + 50,
    (i) => 1 + (i % 40) * 431 + Math.floor(i / 40),
  );
  const { reads } = one.committer;
  for (;;) {
    const cold = wanted.find((sequence) => store.read(sequence, into) === 'cold');
    if (cold === undefined) break;
    assert.ok(one.committer.reads - reads < 2000, 'it goes round in circles');
    await until(store.warm(cold));
  }
});

test('a get does not serve a damaged record, and the damage is reported', async (t) => {
  const { one, store, until, get } = await filled(t);
  const { disk } = one.platform;
  const file = `${one.parts.directory}/msgs/1.blk`;
  disk.flipBit(file, 8 * (disk.readFileSync(file).indexOf('value 777;') + 20));
  assert.match(await until(get(777)), /^(damaged|none)$/);
  await until(store.settled());
  assert.equal(one.listener.damage.length, 1);
  assert.equal(await until(get(778)), storedValue(778));
});

test('a message that was read singly is erased in its place, and is gone', async (t) => {
  const { one, store, until, get } = await filled(t);
  await until(get(777));
  assert.ok(store.stageRemove(778, 'delete', true));
  await until(store.settled());
  assert.equal(await until(get(777)), 'none');
  assert.ok(
    !one.platform.disk.readFileSync(`${one.parts.directory}/msgs/1.blk`).includes('value 777;'),
  );
  for (const n of [776, 778]) assert.equal(await until(get(n)), storedValue(n));
  assert.deepEqual(one.listener.damage, []);
});

test('a reader of a small part of a bucket loads little else', async (t) => {
  const { until, loads, walk } = await filled(t);
  assert.deepEqual(
    await until(walk(['kv.*.k150'])),
    times(100, (i) => 15_001 + i),
  );
  const both = [...times(100, (i) => 7001 + i), ...times(100, (i) => 18_001 + i)];
  assert.deepEqual(await until(walk(['kv.*.k180', 'kv.*.k70'])), both);
  assert.ok(loads.callCount() < 25, `${loads.callCount()} segments`);
});

test('a reader with a list of matches sees what comes and goes meanwhile', async (t) => {
  const { store, until, walk } = await filled(t);
  const found = await until(
    walk(['kv.*.k150'], (sequence) => {
      if (sequence !== 15_010) return undefined;
      for (const gone of [15_011, 15_050, 15_100]) store.stageRemove(gone, 'delete');
      for (const subject of ['kv.new.k150', 'kv.new.k1', 'kv.g3.k150']) store.stage(msg(subject));
      return store.settled();
    }),
  );
  const kept = times(100, (i) => 15_001 + i).filter(
    (one) => ![15_011, 15_050, 15_100].includes(one),
  );
  assert.deepEqual(found, [...kept, keys + 1, keys + 3]);
});

test('a reader misses nothing of a subject with too many messages to know them', async (t) => {
  const { store, until, walk } = await filled(t);
  for (let i = 0; i < 40; i++) store.stage(msg('kv.busy.k150', 'x'.repeat(40_000)));
  await until(store.settled());
  const expected = [...times(100, (i) => 15_001 + i), ...times(40, (i) => keys + 1 + i)];
  assert.deepEqual(await until(walk(['kv.*.k150'])), expected);
});

test('a count by filter decodes no block that this process has compressed', async () => {
  const one = bench(1, { cache: new BlockCache(4 << 20), blockBytesMax: 1 << 20 });
  const until = <T>(promise: Promise<T>): Promise<T> => runUntil(one.platform, promise);
  const store = await until(openBench(one, { compression: 's2' }));
  for (let n = 0; n < keys; n++) store.stage(msg(`f.${n % 20}.x`, storedValue(n)));
  await until(store.settled());
  await until(store.maintain());
  const { reads } = one.committer;
  let total = 0;
  await until(store.numPending(9001, ['f.3.>'], false, (counted) => (total = counted.total)));
  assert.equal(total, 550);
  assert.equal(one.committer.reads - reads, 0);
});

test('the chunks of an object are stored in memory that is used again', async (t) => {
  const one = bench(1, { cache: new BlockCache(1 << 20) });
  const store = await runUntil(one.platform, openBench(one));
  const made = t.mock.method(Buffer, 'allocUnsafeSlow');
  for (let i = 0; i < 60; i++) {
    store.stage(msg('$O.bucket.C.0123456789012345678901', Buffer.alloc(128 << 10)));
    await runUntil(one.platform, store.settled());
  }
  const large = made.mock.calls.filter((call) => call.arguments[0] >= storeSizes.segmentBytes);
  assert.ok(large.length < 15, `${large.length} buffers`);
});

test('a full stream removes its oldest messages by the indexes of their blocks', async (t) => {
  const config = { maxMsgs: keys, discard: 'old' } as const;
  const { store, until, loads } = await filled(t, { blockBytesMax: 1 << 20 }, config);
  const batches = 10;
  for (let n = 0; n < batches * 1000; n++) {
    store.stage(msg(keyOf(n), storedValue(n)));
    if (n % 1000 === 999) await until(store.settled());
  }
  assert.equal(store.state().firstSequence, batches * 1000 + 1);
  assert.notEqual(store.state().firstTimeHi, 0);
  const segments = loads.calls.filter(
    (call) => (call.this as Segment).firstSequence <= batches * 1000 + 1,
  );
  // One for the time of the first message, after each batch.
  assert.ok(segments.length <= batches + 2, `${segments.length} segments`);
});
