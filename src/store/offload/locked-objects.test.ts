import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findLocked, locked } from './locked-objects.ts';

const cases: [what: string, runs: [secret: string, count: number][], found: boolean][] = [
  ['no object', [], false],
  ['one object', [['dropped', 1]], true],
  [
    'known keys',
    [
      ['', 300],
      ['a', 50_000],
      ['b', 7],
    ],
    false,
  ],
  [
    'the oldest object',
    [
      ['dropped', 1],
      ['a', 50_000],
    ],
    true,
  ],
  [
    'one object between two keys',
    [
      ['a', 20_001],
      ['dropped', 1],
      ['b', 30_000],
    ],
    true,
  ],
  [
    'a long time between two uses of one key',
    [
      ['a', 20_000],
      ['dropped', 4000],
      ['a', 30_000],
    ],
    true,
  ],
];

for (const [what, runs, found] of cases)
  test(`a dropped key is ${found ? 'found' : 'not reported'} with few requests: ${what}`, async () => {
    const objects = runs.flatMap(([secret, count]) => Array<string>(count).fill(secret));
    let requests = 0;
    const object = await findLocked(objects, async (secret) => {
      requests++;
      return secret === 'dropped' ? locked : secret;
    });
    assert.equal(object, found ? 'dropped' : undefined);
    assert.ok(requests <= 40, `${requests} requests`);
  });
