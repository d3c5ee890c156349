import assert from 'node:assert/strict';
import { test } from 'node:test';
import { warmUpMs } from '../../platform/stall-watch.ts';
import { longestDelayMs } from './longest-delay.ts';

test('a delay that began while the server was starting does not count, however late it ends', () => {
  const startMs = 1e12;
  const early = { timeMs: startMs + warmUpMs + 4999, loopDelayMs: 5000 };
  const late = { timeMs: startMs + warmUpMs + 2000, loopDelayMs: 2000 };
  assert.equal(longestDelayMs([early], startMs), 0);
  assert.equal(longestDelayMs([late, early], startMs), 2000);
});
