import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Reason, Standing } from './standing.ts';

function rightsOf({ mayVote, mayLead, mayBeCaretaker, mayServe }: Standing): string {
  return [mayVote && 'vote', mayLead && 'lead', mayBeCaretaker && 'caretaker', mayServe && 'serve']
    .filter(Boolean)
    .join(' ');
}

const everything = 'vote lead caretaker serve';
const cases: Record<Reason, string> = {
  lacksMessages: 'vote caretaker serve',
  outvoted: 'vote caretaker serve',
  wrongClock: 'vote caretaker serve',
  slow: 'vote caretaker serve',
  badDisk: 'vote caretaker serve',
  waitsForDisk: 'vote caretaker',
  failed: 'vote caretaker',
  extendsHub: 'vote serve',
  cutOffFromHub: 'vote serve',
  leaving: 'vote serve',
  closing: 'vote serve',
  halted: '',
  closed: '',
};
const reasons = Object.keys(cases) as Reason[];

for (const reason of reasons) {
  test(`the reason ${reason} leaves a member these rights: ${cases[reason] || 'none'}`, () => {
    const standing = new Standing();
    assert.equal(rightsOf(standing), everything);
    standing.set(reason, true);
    standing.set(reason, true);
    assert.deepEqual([rightsOf(standing), standing.has(reason)], [cases[reason], true]);
    standing.set(reason, false);
    assert.deepEqual([rightsOf(standing), standing.has(reason)], [everything, false]);
  });
}

test('two reasons leave the rights that both allow, and each ends by itself', () => {
  for (const first of reasons) {
    for (const second of reasons.filter((one) => one !== first)) {
      const standing = new Standing();
      standing.set(first, true);
      standing.set(second, true);
      const shared = cases[first].split(' ').filter((right) => cases[second].includes(right));
      assert.equal(rightsOf(standing), shared.join(' '), `${first} and ${second}`);
      standing.set(first, false);
      assert.equal(rightsOf(standing), cases[second], `${second} after ${first}`);
    }
  }
});
