import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePort } from './free-port.ts';

test('a port is given only once, although nobody listens on it yet', async (t) => {
  const { random } = Math;
  const choices = Array.from({ length: 20 }, random);
  let next = 0;
  t.mock.method(Math, 'random', () => choices[next++] ?? random());
  const first = await freePort();
  next = 0;
  assert.notEqual(await freePort(), first);
});
