import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sidKey } from './sid-key.ts';

test('sids that only look like the same number stay apart', () => {
  const long = ['999999999', '9007199254740992', '9007199254740993'];
  const sids = ['7', '07', '7.0', '+7', '-7', '0', '00', '', ':', '10', 'a', ...long];
  assert.equal(new Set(sids.map(sidKey)).size, sids.length);
  for (const sid of sids) assert.equal(String(sidKey(sid)), sid);
  assert.equal(sidKey('10'), 10);
});
