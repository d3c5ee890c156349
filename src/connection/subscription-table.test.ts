import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Subscription } from '../subject/subscription.ts';
import { SubscriptionTable } from './subscription-table.ts';

test('sids that only look like the same number stay apart', () => {
  const long = ['999999999', '9007199254740992', '9007199254740993'];
  const sids = ['7', '07', '7.0', '+7', '-7', '0', '00', '', ':', '10', 'a', ...long];
  const table = new SubscriptionTable();
  for (const sid of sids) table.set(sid, new Subscription({}, 'x', '', sid));
  assert.deepEqual(
    table.toArray().map(({ sid }) => sid),
    sids,
  );
  for (const sid of sids) {
    assert.equal(table.get(sid)?.sid, sid);
    table.delete(sid);
    assert.equal(table.has(sid), false);
  }
  assert.equal(table.size, 0);
});
