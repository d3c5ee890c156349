import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoadAverages } from './load-averages.ts';

test('the averages follow a steady rate, however often they are looked at, and fade after it', () => {
  const [often, once] = [new LoadAverages(0), new LoadAverages(0)];
  for (let seconds = 10; seconds < 300; seconds += 10) often.update(seconds * 1000, { x: seconds });
  // 60 a minute, times 1 - e^(-5 / window).
  const expected = { 'load.x.1min': '59.60', 'load.x.5min': '37.93', 'load.x.15min': '17.01' };
  for (const one of [often, once]) assert.deepEqual(one.update(300_000, { x: 300 }), expected);
  assert.equal(often.update(360_000, { x: 300 })['load.x.1min'], '21.92');
});
