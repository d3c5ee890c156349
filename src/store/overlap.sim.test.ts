/**
 * Changes and reads that overlap, with every size of the store shrunk, and with crashes. test-support/overlap/ has the
 * parts. `SEED=7 TIMES=50 npm test -- store/overlap` plays 5,000 other seeds.
 */
import { test } from 'node:test';
import { eachSeed } from '../base/test-support/seeds.ts';
import { playOverlaps } from './test-support/overlap/overlap-run.ts';

for (const storage of ['file', 'memory'] as const) {
  test(`${storage} store: operations that overlap end as if they had run one after the other`, async () => {
    await eachSeed(100, (seed) => playOverlaps(storage, seed));
  });
}

test('a block that was opened again keeps its tombstones for older blocks', () =>
  playOverlaps('file', 700_616));

test('a block that is deleted during its compaction does not come back', () =>
  playOverlaps('file', 702_757));

test('a block that was deleted under an earlier configuration is not reported as missing', () =>
  playOverlaps('file', 923_463));

test('a block is not reported as missing because a crash has left emptied ones before it', () =>
  playOverlaps('file', 954_468));

test('a crash does not keep a block and lose the later one that has its tombstones', () =>
  playOverlaps('file', 962_421));
