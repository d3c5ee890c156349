import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ObjectFacts, type Verdict, verdictFor } from './deletion-rule.ts';

const purged: ObjectFacts = {
  history: 'own',
  isInUse: false,
  evidence: 'record',
  isAmbiguous: false,
  isClaimed: false,
};

const cases: [string, Partial<ObjectFacts>, Verdict][] = [
  ['its messages were purged', {}, 'delete'],
  ['one message is left', { isInUse: true }, 'in use'],
  ['the purge is not in the bucket yet', { evidence: 'ledger' }, 'not recorded'],
  ['the store has skipped or lost a message', { evidence: 'none' }, 'unexplained'],
  ['a wiped stream has purged the same sequences', { history: 'other' }, 'not ours'],
  ['a copy needs it', { isClaimed: true }, 'claimed'],
  ['two stores of 0.8.0 have uploaded its range', { isAmbiguous: true }, 'unexplained'],
  ['it was inherited from a discarded history', { history: 'discarded' }, 'delete'],
  ['an heir has lost its messages', { history: 'discarded', evidence: 'none' }, 'unexplained'],
  ['a second heir needs it', { history: 'discarded', isClaimed: true }, 'claimed'],
  ['the operator gives it up', { evidence: 'operator', isAmbiguous: true }, 'delete'],
  ['the operator gives up a claimed one', { evidence: 'operator', isClaimed: true }, 'claimed'],
  ['the operator gives up a used one', { evidence: 'operator', isInUse: true }, 'in use'],
  ['the operator gives up a foreign one', { evidence: 'operator', history: 'other' }, 'not ours'],
];

for (const [what, facts, verdict] of cases)
  test(`${what}: ${verdict}`, () => assert.equal(verdictFor({ ...purged, ...facts }), verdict));
