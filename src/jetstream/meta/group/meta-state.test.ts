import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isConfirmed, mayFollow, metaStateOf } from './meta-state.ts';

test('each state of the meta group, and what may be done in it', () => {
  const level = { isCatchingUp: false, isInDoubt: false, leader: 'L', lastIndex: 5 };
  const cases = [
    ['replaying', {}, 'replaying', false, false],
    ['replayed', {}, 'unconfirmed', true, false],
    ['replayed', { leader: '' }, 'unconfirmed', true, false],
    ['replayed', { isInDoubt: true }, 'catchingUp', false, false],
    ['replayed', { isCatchingUp: true }, 'catchingUp', false, false],
    ['confirmed', { isCatchingUp: true }, 'catchingUp', false, false],
    ['confirmed', { leader: '' }, 'lagging', true, true],
    ['confirmed', { lastIndex: 6 }, 'lagging', true, true],
    ['confirmed', {}, 'current', true, true],
  ] as const;
  for (const [recovery, core, ...expected] of cases) {
    const state = metaStateOf(recovery, { applied: 5, core: { ...level, ...core } });
    assert.deepEqual([state, mayFollow(state), isConfirmed(state)], expected);
  }
});
