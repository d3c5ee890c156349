import assert from 'node:assert/strict';
import { test } from 'node:test';
import { verifiedTokensMax, verifyOnce } from './verified-tokens.ts';

test('only good tokens are remembered, and only the latest', () => {
  const results = [false, false, true, false].map((isGood) => verifyOnce('first', () => isGood));
  assert.deepEqual(results, [false, false, true, true]);
  for (let i = 0; i < verifiedTokensMax; i++) verifyOnce(`${i}`, () => true);
  assert.deepEqual(
    ['first', '0'].map((token) => verifyOnce(token, () => false)),
    [false, true],
  );
});
