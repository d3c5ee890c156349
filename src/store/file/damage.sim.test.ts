/** Bits flip, files are cut, keys and blocks go: what can be served is, what was lost is told, nothing is deleted. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HighwayKey } from '../../codec/highway-hash.ts';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { closeIndexDb, IndexDbEncoder } from '../format/index-db.ts';
import type { StoreConfig } from '../stream-store.ts';
import { withSizes } from '../test-support/shrink-sizes.ts';
import {
  type Bench,
  bench,
  benchOn,
  into,
  msg,
  openBench,
  runUntil,
} from '../test-support/store-testing.ts';
import type { FileStoreParts } from './file-store.ts';
import { encodeMark, recordKinds } from './record.ts';

const directory = '/js/$G/streams/S/msgs';
const count = 60;

interface Variant {
  readonly name: string;
  readonly config: Partial<StoreConfig>;
  readonly parts: Partial<FileStoreParts>;
}

const aes = { key: 'k', cipher: 'aes', account: '$G' } as const;
const variants: readonly Variant[] = [
  { name: 'plain', config: {}, parts: {} },
  { name: 's2', config: { compression: 's2' }, parts: {} },
  { name: 'aes', config: {}, parts: { encryption: aes } },
];

function payloadOf(sequence: number): string {
  return `${sequence} `.repeat(10 + (sequence % 7));
}

/** A store of several blocks, closed. */
async function make({ config, parts }: Variant, removed: readonly number[] = []): Promise<Bench> {
  const one = bench(11, { blockBytesMax: 1000, ...parts });
  const store = await runUntil(one.platform, openBench(one, config));
  for (let i = 1; i <= count; i++) store.stage(msg(`s.${i % 4}`, payloadOf(i)));
  await runUntil(one.platform, store.settled());
  for (const sequence of removed) store.stageRemove(sequence, 'delete');
  await runUntil(one.platform, store.settled());
  await runUntil(one.platform, store.maintain());
  await runUntil(one.platform, store.close());
  return one;
}

interface Found {
  readonly sequences: number[];
  readonly damage: number;
  readonly again: Bench;
}

const isUnreadable = (error: Error) => assert.match(error.message, /has no records$/);

async function reopen(one: Bench, { config }: Variant): Promise<Found> {
  const again = benchOn(one.platform, { ...one.parts, committer: one.committer });
  const wait = <T>(promise: Promise<T>) => runUntil(one.platform, promise);
  const store = await wait(openBench(again, config));
  const sequences: number[] = [];
  for (let at = 1; at <= count; at++) {
    if (store.read(at, into) === 'cold') await wait(store.warm(at).catch(isUnreadable));
    if (store.read(at, into) !== 'ok') continue;
    assert.equal(into.payload().toString(), payloadOf(at));
    sequences.push(at);
  }
  await wait(store.settled());
  assert.ok(store.stagedLastSequence >= count, 'the last sequence went back');
  assert.equal(store.state().msgs, sequences.length);
  for (let rest = 0; rest < 4; rest++)
    assert.equal(store.countOf(`s.${rest}`), sequences.filter((at) => at % 4 === rest).length);
  // It goes on, and nothing is reported a second time.
  store.stage(msg('s.new', 'new'));
  await wait(store.settled());
  await wait(store.maintain());
  await wait(store.close());
  const third = benchOn(one.platform, { ...one.parts, committer: one.committer });
  const last = await wait(openBench(third, config));
  assert.equal(last.state().msgs, sequences.length + 1);
  assert.deepEqual(third.listener.damage, []);
  await wait(last.close());
  return { sequences, damage: again.listener.damage.length, again };
}

for (const variant of variants) {
  for (const index of ['with', 'without'] as const) {
    test(`${variant.name}, ${index} index.db: a flipped bit costs little`, async () => {
      for (let seed = 1; seed <= 8; seed++) {
        const random = new SimRandom(seed);
        const one = await make(variant);
        const { disk } = one.platform;
        if (index === 'without') disk.unlinkSync(`${directory}/index.db`);
        const path = `${directory}/${1 + random.below(4)}.blk`;
        const size = disk.readFileSync(path).length;
        disk.flipBit(path, random.below(size * 8));
        const { sequences, damage } = await reopen(one, variant);
        // One record; in compressed ones what lies behind it in the block.
        const lost = count - sequences.length;
        assert.ok(lost <= (variant.name === 's2' ? 20 : 1), `seed ${seed}: ${lost} lost`);
        assert.ok(lost === 0 || damage > 0, `seed ${seed}: silent`);
        const kept = await runUntil(
          one.platform,
          disk.readdir('/js/quarantine').catch(() => []),
        );
        assert.ok(lost === 0 || kept.length > 0, `seed ${seed}: no copy`);
      }
    });

    test(`${variant.name}, ${index} index.db: a block that is cut off`, async () => {
      const one = await make(variant);
      const { disk } = one.platform;
      if (index === 'without') disk.unlinkSync(`${directory}/index.db`);
      const bytes = disk.readFileSync(`${directory}/2.blk`);
      disk.writeFileSync(`${directory}/2.blk`, bytes.subarray(0, bytes.length - 20));
      const { sequences } = await reopen(one, variant);
      assert.ok(count - sequences.length <= (variant.name === 's2' ? 20 : 1));
    });
  }
}

/** What a disk may leave in a range of a file. */
const overwrites = {
  zeros: (bytes: Buffer, start: number, end: number) => bytes.fill(0, start, end),
  noise: (bytes: Buffer, start: number, end: number, random: SimRandom) => {
    for (let at = start; at < end; at++) bytes[at] = random.below(256);
  },
  'the start of the file': (bytes: Buffer, start: number, end: number) =>
    Buffer.from(bytes).copy(bytes, start, 0, end - start),
};

for (const variant of variants) {
  for (const [what, overwrite] of Object.entries(overwrites)) {
    test(`${variant.name}: several segments that are overwritten with ${what} are reported`, async () => {
      for (let seed = 1; seed <= 30; seed++) {
        const random = new SimRandom(seed);
        const sizes = { segmentBytes: 150, indexedBytesMin: random.pick([1, 10_000]) };
        await withSizes(sizes, async () => {
          const one = await make(variant);
          const path = `${directory}/${1 + random.below(5)}.blk`;
          const bytes = Buffer.from(one.platform.disk.readFileSync(path));
          const start = random.below(bytes.length >> 1);
          overwrite(bytes, start, random.between(start + 1, bytes.length), random);
          one.platform.disk.writeFileSync(path, bytes);
          const { sequences, again } = await reopen(one, variant);
          const missing = Array.from({ length: count }, (_, i) => i + 1).filter(
            (sequence) => !sequences.includes(sequence),
          );
          assert.deepEqual(lostIn(again), missing, `seed ${seed}`);
        });
      }
    });
  }
}

for (const [where, segmentBytes, removed] of [
  ['in a short segment', 150, []],
  ['beside removed messages', 1000, [5, 6]],
] as const) {
  test(`a record that was overwritten with another valid record is reported, ${where}`, async () => {
    for (const indexedBytesMin of [1, 10_000]) {
      await withSizes({ segmentBytes, indexedBytesMin }, async () => {
        const [variant] = variants as [Variant];
        const one = await make(variant, removed);
        const bytes = Buffer.from(one.platform.disk.readFileSync(`${directory}/1.blk`));
        // The records of 1 and 8 have the same length.
        let at = 0;
        for (let sequence = 1; sequence < 8; sequence++) at += bytes.readUInt32LE(at);
        bytes.copy(bytes, at, 0, bytes.readUInt32LE(0));
        one.platform.disk.writeFileSync(`${directory}/1.blk`, bytes);
        assert.deepEqual(lostIn((await reopen(one, variant)).again), [8]);
      });
    }
  });
}

test('a block is gone: what the index knows of it is told, and the last sequence stays', async () => {
  for (const which of ['2.blk', 'last'] as const) {
    const [variant] = variants as [Variant];
    const one = await make(variant);
    const { disk } = one.platform;
    const numbers = await runUntil(one.platform, disk.readdir(directory));
    const last = Math.max(...numbers.map((name) => Number.parseInt(name, 10) || 0));
    disk.unlinkSync(`${directory}/${which === 'last' ? `${last}.blk` : which}`);
    const { sequences, damage, again } = await reopen(one, variant);
    assert.ok(sequences.length > count - 15);
    assert.equal(damage, 1);
    const [report] = again.listener.damage;
    const lost = report?.lost.reduce((sum, { first, last: end }) => sum + end - first + 1, 0);
    assert.equal(lost, count - sequences.length);
  }
});

const lostIn = ({ listener }: Bench): number[] =>
  listener.damage
    .flatMap(({ lost }) => lost)
    .flatMap(({ first, last }) => Array.from({ length: last - first + 1 }, (_, i) => first + i));

const all = Array.from({ length: count }, (_, i) => i + 1);

for (const variant of variants) {
  test(`${variant.name}: a block is emptied: what it had is told`, async () => {
    for (const which of [1, 2, 'last'] as const) {
      const one = await make(variant);
      const { disk } = one.platform;
      const numbers = disk.namesSync(directory).map((name) => Number.parseInt(name, 10) || 0);
      const path = `${directory}/${which === 'last' ? Math.max(...numbers) : which}.blk`;
      disk.writeFileSync(path, Buffer.alloc(0));
      const { sequences, again } = await reopen(one, variant);
      assert.deepEqual(
        again.listener.damage.map(({ what }) => what),
        ['the block is empty'],
      );
      assert.deepEqual(
        lostIn(again),
        all.filter((sequence) => !sequences.includes(sequence)),
      );
    }
  });
}

/** Leaves so many whole records. */
function cutBehind({ platform: { disk } }: Bench, block: number, records: number): void {
  const bytes = disk.readFileSync(`${directory}/${block}.blk`);
  let end = 0;
  for (let i = 0; i < records; i++) end += bytes.readUInt32LE(end);
  disk.writeFileSync(`${directory}/${block}.blk`, bytes.subarray(0, end));
}

test('a block that is cut between two records is told, also where it had more than its live messages', async () => {
  const [variant] = variants as [Variant];
  for (const deleted of [[], [2, 3, 4, 5, 6]]) {
    const one = await make(variant);
    const store = await runUntil(one.platform, openBench(one));
    for (const sequence of deleted) store.stageRemove(sequence, 'delete');
    await runUntil(one.platform, store.close());
    cutBehind(one, 1, 11);
    const { sequences, again } = await reopen(one, variant);
    const lost = all.filter((one) => !sequences.includes(one) && !deleted.includes(one));
    assert.equal(lost[0], 12);
    assert.deepEqual(lostIn(again), lost);
  }
});

const harms: Record<string, (one: Bench) => void> = {
  emptied: (one) => cutBehind(one, 1, 0),
  'cut between two records': (one) => cutBehind(one, 1, 2),
  deleted: ({ platform }) => platform.disk.unlinkSync(`${directory}/1.blk`),
};

for (const [harm, inflict] of Object.entries(harms)) {
  for (const when of ['before a start', 'under a store that is open'] as const) {
    test(`limits hold when the first block is ${harm} ${when}`, async () => {
      for (const limit of [{ maxBytes: 5000 }, { maxMsgs: count }, { maxMsgsPerSubject: 15 }]) {
        const one = await make({ name: '', config: limit, parts: {} });
        const wait = <T>(promise: Promise<T>) => runUntil(one.platform, promise);
        if (when === 'before a start') inflict(one);
        const store = await wait(openBench(one, limit));
        if (when !== 'before a start') {
          inflict(one);
          await wait(store.warm(10).then(() => store.settled()));
        }
        for (let i = 1; i <= 2 * count; i++) store.stage(msg(`s.${i % 4}`, payloadOf(i)));
        await wait(store.settled());
        const { msgs, bytes, firstSequence, lastSequence } = store.state();
        assert.ok(msgs >= count && msgs < count + 10 && bytes <= 5000, `${msgs} in ${bytes} bytes`);
        assert.equal(lastSequence - firstSequence + 1, msgs);
        assert.deepEqual(
          one.listener.damage.map(({ file }) => file),
          ['$G/streams/S/msgs/1.blk'],
        );
        await wait(store.close());
      }
    });
  }
}

test('a limit that is the first to find its block emptied holds', async () => {
  const one = await make(variants[0]!);
  const store = await runUntil(one.platform, openBench(one, { maxMsgs: count }));
  cutBehind(one, 1, 0);
  for (let i = 0; i < 3; i++) store.stage(msg('s.new', 'new'));
  await runUntil(one.platform, store.settled());
  assert.ok(store.state().msgs <= count);
  assert.equal(one.listener.damage.length, 1);
});

test('a limit that cannot read what it has to remove says so, and goes on when it can', async () => {
  const one = await make(variants[0]!);
  const store = await runUntil(one.platform, openBench(one, { maxMsgs: count }));
  const stalled: string[] = [];
  store.listener.onLimitsStalled = (file, { message }) => stalled.push(`${file} ${message}`);
  one.platform.disk.fail('read', 'EIO', { path: '1.blk' });
  for (const msgs of [count + 1, count]) {
    store.stage(msg('s.new', 'new'));
    await runUntil(one.platform, store.settled());
    assert.equal(store.state().msgs, msgs);
    one.platform.disk.clearFaults();
  }
  assert.match(stalled.join('\n'), /^\S+1\.blk .*EIO/);
});

test('a key file is damaged: its block is put aside', async () => {
  const variant = variants[2] as Variant;
  const one = await make(variant);
  const { disk } = one.platform;
  disk.unlinkSync(`${directory}/index.db`);
  disk.flipBit(`${directory}/2.key`, 77);
  const { sequences, damage } = await reopen(one, variant);
  assert.ok(sequences.length > count - 15);
  assert.equal(damage, 1);
  const kept = await runUntil(one.platform, disk.readdir('/js/quarantine'));
  assert.deepEqual(kept.sort(), ['2.blk', '2.key']);
});

test('a record far from its neighbours is taken for what it is: forged, or it would cost memory without end', async () => {
  const [variant] = variants as [Variant];
  const one = await make(variant);
  const { disk } = one.platform;
  disk.unlinkSync(`${directory}/index.db`);
  const last = Math.max(...disk.namesSync(directory).map((name) => Number.parseInt(name, 10) || 0));
  const forged = { buffer: Buffer.alloc(30), view: new DataView(new ArrayBuffer(0)) };
  forged.view = new DataView(forged.buffer.buffer, forged.buffer.byteOffset, 30);
  encodeMark(forged, 0, recordKinds.skipped, 2 ** 28, 0, 0, HighwayKey.from(`S-${last}`));
  const path = `${directory}/${last}.blk`;
  disk.writeFileSync(path, Buffer.concat([disk.readFileSync(path), forged.buffer]));
  const { sequences, damage } = await reopen(one, variant);
  assert.equal(sequences.length, count);
  assert.equal(damage, 1);
});

test('an index that knows of more blocks than there ever were is listened to for a while', async () => {
  const [variant] = variants as [Variant];
  const one = await make(variant);
  const blockMsgs = 8_000_000;
  const blocks = Array.from({ length: 100 }, (_, i) => ({
    number: 100 + i,
    bytes: blockMsgs * 30,
    deleted: undefined,
    ttls: 0,
    schedules: 0,
    firstSequence: 1000 + i * blockMsgs,
    lastSequence: 999 + (i + 1) * blockMsgs,
    firstTimeHi: 0,
    firstTimeLo: 0,
    lastTimeHi: 0,
    lastTimeLo: 0,
  }));
  const last = blocks.at(-1)!;
  const sums = { messages: 100 * blockMsgs, bytes: 100 * last.bytes };
  const encoder = new IndexDbEncoder({ ...last, ...sums, firstSequence: 1000 }, 0);
  encoder.addBlocks(encoder.encodeBlocks(blocks));
  const forged = closeIndexDb(HighwayKey.from('S'), encoder.finish(last.number, Buffer.alloc(8)));
  one.platform.disk.writeFileSync(`${directory}/index.db`, Buffer.concat(forged));
  const store = await runUntil(one.platform, openBench(one, variant.config));
  assert.equal(store.state().msgs, count);
  assert.equal(one.listener.damage.length, 100);
  assert.equal(one.listener.damage.filter(({ lost }) => lost.length > 0).length, 1);
  await runUntil(one.platform, store.close());
});

/** 2,000 messages on four subjects in blocks of 400 KB, closed, with zeros in the second block. */
async function withHole(config: Partial<StoreConfig>, from: number, to: number) {
  const one = bench(11, { blockBytesMax: 400_000 });
  const wait = <T>(promise: Promise<T>) => runUntil(one.platform, promise);
  const first = await wait(openBench(one, config));
  for (let i = 1; i <= 2000; i++)
    first.stage(msg(`s.${i % 4}`, `${i} `.repeat(250).slice(0, 1000)));
  await wait(first.settled());
  await wait(first.maintain());
  await wait(first.close());
  const { disk } = one.platform;
  const path = `${directory}/2.blk`;
  disk.writeFileSync(path, Buffer.from(disk.readFileSync(path)).fill(0, from, to));
  const open = () =>
    wait(openBench(benchOn(one.platform, { ...one.parts, committer: one.committer }), config));
  /** Reads every message, and returns how many each subject has. */
  const countReadable = async (store: typeof first): Promise<number[]> => {
    const counts = [0, 0, 0, 0];
    for (let at = 1; at <= store.state().lastSequence; at++) {
      if (store.read(at, into) === 'cold') await wait(store.warm(at).catch(() => {}));
      if (store.read(at, into) === 'ok') counts[at % 4]!++;
    }
    await wait(store.settled());
    return counts;
  };
  const countsOf = (store: typeof first) => [0, 1, 2, 3].map((rest) => store.countOf(`s.${rest}`));
  return { wait, open, countReadable, countsOf };
}

test('after damage, a limit and a purge go by the messages that are left', async () => {
  const { wait, open, countReadable, countsOf } = await withHole(
    { maxMsgsPerSubject: 500 },
    1e5,
    2e5,
  );
  const store = await open();
  const left = await countReadable(store);
  assert.ok(
    left.every((count) => count > 460 && count < 490),
    `${left}`,
  );
  assert.deepEqual(countsOf(store), left);
  for (let i = 2001; i <= 2020; i++) store.stage(msg(`s.${i % 4}`, 'new'));
  await wait(store.settled());
  assert.equal(store.state().firstSequence, 1);
  assert.equal(await wait(store.purge({ filter: 's.0', below: 0, keep: left[0]! })), 5);
  await wait(store.close());
});

test('the subjects are counted again while messages come and go', async () => {
  const { wait, open, countReadable, countsOf } = await withHole({ maxMsgs: 2000 }, 1e5, 2e5);
  const store = await open();
  const warmed = Promise.allSettled([450, 520, 600].map((at) => store.warm(at)));
  for (let i = 2001; i <= 2300; i++) {
    store.stage(msg(`s.${i % 4}`, 'new'));
    await wait(store.warm(2 * i - 3000).catch(() => {}));
  }
  await wait(warmed);
  await wait(store.settled());
  assert.ok(store.state().firstSequence > 1);
  const counts = countsOf(store);
  assert.deepEqual(counts, await countReadable(store));
  await wait(store.close());
});

test('a start corrects the counts of subjects if the last run had no time for that', async () => {
  const { wait, open, countReadable, countsOf } = await withHole({}, 1e5, 2e5);
  const first = await open();
  await wait(first.warm(520).catch(() => {}));
  await wait(first.close());
  assert.ok(countsOf(first).reduce((a, b) => a + b) > first.state().msgs);
  const store = await open();
  const counts = countsOf(store);
  assert.deepEqual(counts, await countReadable(store));
  await wait(store.close());
});

test('damage in a compressed block costs only the messages of its piece', async () => {
  const { wait, open, countReadable } = await withHole({ compression: 's2' }, 200, 204);
  const store = await open();
  const lost = 2000 - (await countReadable(store)).reduce((a, b) => a + b);
  // A piece has 128 KiB.
  assert.ok(lost > 100 && lost <= 128, `${lost} lost`);
  assert.equal(store.state().msgs, 2000 - lost);
  await wait(store.close());
});
