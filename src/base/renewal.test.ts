import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Renewal } from './renewal.ts';

test('copies of a collection cost less than its deletions, at any size', () => {
  for (const size of [0, 20, 100_000]) {
    const renewal = new Renewal();
    let copies = 0;
    for (let n = 0; n < 1_000_000; n++) if (renewal.isDue(size)) copies++;
    assert.ok(copies > 0 && copies * Math.max(size, 32) <= 250_000, `${copies} copies of ${size}`);
  }
});
