import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextStep, type Step } from './next-step.ts';

/** A move from `old` was cancelled while `new` leads, and `old` has fallen silent. */
function stepOnWayBack(holders: string[], keeper?: string): Step['act'] {
  const peers = ['old', 'new'];
  const desired = { created: '', id: '', term: 2, peers: ['old'], members: holders };
  return nextStep({
    self: 'new',
    term: 2,
    group: { name: 'S', peers, store: 'file', desired },
    replicas: 1,
    members: peers,
    canChangeMembers: true,
    needsSnapshot: false,
    servers: peers,
    hosts: peers,
    consumers: new Map(),
    live: ['new'],
    caughtUp: ['new'],
    complete: ['new'],
    isFetching: false,
    withBackup: [],
    heir: 'old',
    keeper,
    hasConsumersThere: true,
    nameOf: (peer) => peer,
  }).act;
}

test('a leader does not remove a member that the meta leader believes to have everything', () => {
  assert.equal(stepOnWayBack(['old', 'new'], 'old'), 'wait');
  assert.equal(stepOnWayBack(['old']), 'report');
  assert.equal(stepOnWayBack(['old', 'new']), 'remove');
});
