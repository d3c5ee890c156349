/** The store's test of overlapping operations, with stubs. `SEED=7 TIMES=40 npm test -- offload/overlap` plays 2,000 other seeds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../base/test-support/seeds.ts';
import { playOffloadedOverlaps } from '../test-support/overlap/overlap-run.ts';

test('an offloaded stream equals a plain one, through crashes and a bucket that fails and lies', async () => {
  let conversions = 0;
  await eachSeed(50, async (seed) => {
    conversions += await playOffloadedOverlaps(seed);
  });
  assert.ok(conversions > 300, `only ${conversions} blocks were converted`);
});

test('a block comes back although every fifth request fails', async () => {
  assert.ok((await playOffloadedOverlaps(8_100_514)) > 0);
});

test('a block that comes back with the length of its stubs is readable after a crash', async () => {
  assert.ok((await playOffloadedOverlaps(8_200_082)) > 0);
});

test('a read that overlaps an erasure does not take the half-written record for damage', async () => {
  await assert.doesNotReject(playOffloadedOverlaps(9_401_065));
});
