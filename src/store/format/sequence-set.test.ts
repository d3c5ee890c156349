import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from '../../base/test-support/fast-check.ts';
import { ByteReader } from './byte-reader.ts';
import { ByteWriter } from './byte-writer.ts';
import { StoreFormatError } from './format-error.ts';
import { SequenceSet } from './sequence-set.ts';

const of = (...members: number[]) => {
  const set = new SequenceSet();
  for (const member of members) set.add(member);
  return set;
};
const members = (set: SequenceSet) => {
  const all: number[] = [];
  set.forEach((sequence) => void all.push(sequence));
  return all;
};
const encoded = (set: SequenceSet) => {
  const to = new ByteWriter();
  set.encode(to);
  return to.finish();
};
const decoded = (bytes: Buffer) => SequenceSet.decode(new ByteReader(bytes, 'test'));

/** Close together, at the edges of words and nodes, and far beyond 2^32. */
const sequences = fc.oneof(
  fc.nat(70),
  fc.nat(9000),
  fc.integer({ min: 2040, max: 2060 }),
  fc.integer({ min: 2 ** 40 - 5, max: 2 ** 40 + 5000 }),
);
const steps = fc.array(
  fc.record({
    what: fc.constantFrom('add', 'add', 'add', 'delete', 'range', 'below', 'from', 'clear'),
    sequence: sequences,
    more: fc.nat(5000),
  }),
  { maxLength: 60 },
);

test('a sequence set does what a Set does, whatever is done to it', async () => {
  await fc.assert(
    fc.property(steps, sequences, (all, probe) => {
      const set = new SequenceSet();
      const model = new Set<number>();
      for (const { what, sequence, more } of all) {
        if (what === 'add') assert.equal(set.add(sequence), !model.has(sequence));
        if (what === 'add') model.add(sequence);
        if (what === 'delete') assert.equal(set.delete(sequence), model.delete(sequence));
        if (what === 'range') set.addRange(sequence, sequence + more);
        if (what === 'range') for (let i = 0; i <= more; i++) model.add(sequence + i);
        if (what === 'below') set.deleteBelow(sequence);
        if (what === 'below') for (const m of model) if (m < sequence) model.delete(m);
        if (what === 'from') set.deleteFrom(sequence);
        if (what === 'from') for (const m of model) if (m >= sequence) model.delete(m);
        if (what === 'clear' && more < 500) {
          set.clear();
          model.clear();
        }
      }
      const sorted = [...model].sort((a, b) => a - b);
      assert.equal(set.size, sorted.length);
      assert.deepEqual(members(set), sorted);
      assert.equal(set.min, sorted[0] ?? -1);
      assert.equal(set.max, sorted.at(-1) ?? -1);
      assert.equal(set.has(probe), model.has(probe));
      assert.equal(set.countBelow(probe), sorted.filter((m) => m < probe).length);
      assert.equal(set.next(probe), sorted.find((m) => m >= probe) ?? -1);
      let missing = probe;
      while (model.has(missing)) missing++;
      assert.equal(set.nextMissing(probe), missing);
      missing = probe;
      while (model.has(missing)) missing--;
      assert.equal(set.previousMissing(probe), missing);
      const runs: number[] = [];
      set.ranges((first, last) => {
        for (let i = first; i <= last; i++) runs.push(i);
        assert.ok(!set.has(first - 1) && !set.has(last + 1));
        return true;
      });
      assert.deepEqual(runs, sorted);
      assert.deepEqual(members(decoded(encoded(set))), sorted);
    }),
  );
});

test('a sequence set on disk: the worked example and five nodes as the server orders them', () => {
  const bytes = encoded(of(2041, 2046, 2047, 2048, 2049, 2055));
  assert.equal(bytes.length, 10 + 2 * 266);
  assert.equal(bytes.subarray(0, 10).toString('hex'), '16020200000006000000');
  // Which of two nodes is on top is free; the server inserted the lower one first.
  const five = encoded(of(0, 2048, 4096, 6144, 8192));
  const tree = [0, 1, 2, 3, 4].map((n) => [
    five.readUInt32LE(10 + n * 266),
    five.readUInt16LE(10 + n * 266 + 264),
  ]);
  assert.deepEqual(tree, [
    [4096, 3],
    [2048, 2],
    [0, 1],
    [8192, 2],
    [6144, 1],
  ]);
});

test('a sequence set on disk is a valid AVL tree of any size', () => {
  for (let nodes = 0; nodes < 40; nodes++) {
    const set = new SequenceSet();
    for (let n = 0; n < nodes; n++) set.add(n * 2048 + n);
    const bytes = encoded(set);
    let at = 10;
    const walk = (low: number, high: number): number => {
      if (low >= high) return 0;
      const base = bytes.readUInt32LE(at);
      const height = bytes.readUInt16LE(at + 264);
      at += 266;
      const node = base / 2048;
      assert.ok(node >= low && node < high);
      const left = walk(low, node);
      const right = walk(node + 1, high);
      assert.ok(Math.abs(left - right) <= 1);
      assert.equal(height, 1 + Math.max(left, right));
      return height;
    };
    walk(0, nodes);
    assert.equal(at, bytes.length);
  }
});

test('a sequence set of version 1 has nodes of 4096 sequences', () => {
  const to = new ByteWriter();
  to.u8(22);
  to.u8(1);
  to.u32(1);
  to.u32(3);
  to.u64(4096);
  for (let word = 0; word < 64; word++) to.u64(word === 0 ? 5 : word === 63 ? 2 ** 31 : 0);
  to.u16(1);
  assert.deepEqual(members(decoded(to.finish())), [4096, 4098, 4096 + 63 * 64 + 31]);
});

test('a sequence set that is cut, odd or wrong is refused', () => {
  const good = encoded(of(1, 5000));
  for (let end = 0; end < good.length; end += 7) {
    assert.throws(() => decoded(good.subarray(0, end)), StoreFormatError);
  }
  const change = (at: number, value: number) => {
    const bytes = Buffer.from(good);
    bytes[at] = value;
    return bytes;
  };
  assert.throws(() => decoded(change(0, 21)), StoreFormatError);
  assert.throws(() => decoded(change(1, 3)), StoreFormatError);
  assert.throws(() => decoded(change(6, 9)), StoreFormatError);
  assert.throws(() => decoded(change(10, 1)), StoreFormatError);
  assert.throws(() => decoded(change(17, 0xff)), StoreFormatError);
  assert.throws(() => decoded(change(5, 0xff)), StoreFormatError);
});

test('a sequence set of a million members in runs costs a bit each', () => {
  const set = new SequenceSet();
  set.addRange(1, 1_000_000);
  assert.equal(set.size, 1_000_000);
  assert.ok(set.bytes < 300_000);
});
