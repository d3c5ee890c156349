import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Step } from './act.ts';
import { simulateAdmin } from './admin-simulation.ts';

test('the same seed gives the same course, another one another', async () => {
  const isEarly = ({ number }: Step): boolean => number < 40;
  const first = await simulateAdmin(9, isEarly);
  const again = await simulateAdmin(9, isEarly);
  const other = await simulateAdmin(7, isEarly);
  assert.equal(first.hash, again.hash);
  assert.notEqual(first.hash, other.hash);
});
