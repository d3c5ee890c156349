import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnose, type FoundReplica, mostComplete } from './repair-plan.ts';

const replica = (state: string, messages = 5, lastSequence = 9): FoundReplica => ({
  server: `${state} ${messages} ${lastSequence}`,
  state,
  leads: false,
  messages,
  lastSequence,
});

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

test('the longest copy with most messages is chosen, unless it is outvoted or being filled', () => {
  const best = replica('damaged');
  for (const other of [
    replica('damaged', 4),
    replica('damaged', 8, 8),
    replica('outvoted', 9),
    replica('fetching', 9),
  ])
    assert.equal(mostComplete([other, best]), best, other.server);
});
