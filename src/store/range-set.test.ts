import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../base/test-support/seeds.ts';
import { SimRandom } from '../platform/sim/sim-random.ts';
import { ByteReader } from './format/byte-reader.ts';
import { ByteWriter } from './format/byte-writer.ts';
import { RangeSet } from './range-set.ts';

function runsOf(flags: Uint8Array, value: number) {
  const text = flags.join('').slice(1);
  return [...text.matchAll(new RegExp(`${value}+`, 'g'))].map(({ index, 0: run }) => ({
    first: index + 1,
    last: index + run.length,
  }));
}

test('it equals a set of flags, also when a range joins several leaves', async () => {
  await eachSeed(10, async (seed) => {
    const random = new SimRandom(seed);
    const [set, flags] = [new RangeSet(), new Uint8Array(40_001)];
    for (let step = 1; step <= 8000; step++) {
      const first = 1 + random.below(30_000);
      const last = first + random.below(step % 4000 === 0 ? 9000 : 2);
      assert.equal(set.hasAny({ first, last }), flags.subarray(first, last + 1).includes(1));
      set.add(first, last);
      flags.fill(1, first, last + 1);
    }
    const to = new ByteWriter();
    set.copy().encode(to);
    assert.deepEqual([...set], runsOf(flags, 1));
    assert.deepEqual([...RangeSet.decode(new ByteReader(to.finish(), 'set'))], [...set]);
    assert.deepEqual([...set.missingOf([{ first: 1, last: 40_000 }])], runsOf(flags, 0));
  });
});

test('ranges that overlap are not decoded', () => {
  assert.throws(
    () => RangeSet.decode(new ByteReader(Buffer.of(2, 1, 5, 0, 1), 'set')),
    /invalid range/,
  );
});
