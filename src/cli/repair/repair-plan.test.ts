import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copyReport } from '../../jetstream/replication/check/copy-report.ts';
import { diagnose } from './repair-plan.ts';

const replica = (state: string) => copyReport('n1', { state });

test('only a stream that cannot repair itself needs a decision', () => {
  const cases = {
    'sound sound sound': 'sound',
    'sound damaged lacking': 'repairing',
    'disputed outvoted fetching': 'repairing',
    'disputed disputed outvoted': 'disputed',
    'damaged lacking fetching': 'faulty',
    'disputed sound sound': 'repairing',
    lost: 'lost',
  };
  for (const [states, expected] of Object.entries(cases))
    assert.equal(diagnose(states.split(' ').map((one) => replica(one))), expected, states);
});
