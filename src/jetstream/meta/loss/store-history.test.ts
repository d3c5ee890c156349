import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  advanced,
  compare,
  runsMax,
  type StoreHistory,
  withLostRun,
  withNewRun,
} from './store-history.ts';

const positionOf = (history: StoreHistory) => history.at(-1)!;
const copy = advanced(withNewRun([], 'first'));

test('a store knows all its earlier positions, also those that it no longer lists', () => {
  let history = copy;
  for (let run = 0; run < 2 * runsMax; run++) {
    history = withNewRun(history, `run ${run}`);
    assert.equal(compare(history, positionOf(copy)), 'same');
  }
  assert.equal(history.length, runsMax);
});

test('a copy does not know what came after it, however far it has counted since', () => {
  let restored = withNewRun(copy, 'restored');
  for (let i = 0; i < 10; i++) restored = advanced(restored);
  for (const later of [advanced(copy), withNewRun(copy, 'second')].map(positionOf)) {
    assert.equal(compare(restored, later), 'older copy');
    assert.equal(compare(withLostRun(restored, later), { ...later, count: 99 }), 'same');
  }
  assert.equal(compare(restored, positionOf(withNewRun([], 'empty'))), 'other store');
});
