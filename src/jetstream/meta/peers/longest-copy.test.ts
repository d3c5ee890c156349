import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasLongestCopy } from './longest-copy.ts';

/** The server `B` has 5 sequences, and hears these ends from the others. */
function isChosen(ends: { A?: number; C?: number }): Promise<boolean> {
  const assignment = { group: { peers: ['A', 'B', 'C'] } };
  const heard = Object.entries(ends).map(([peer, last]) => [peer, { lastSequence: last }] as const);
  const cluster = {
    self: 'B',
    meta: { group: { isCurrent: true }, applied: { current: () => assignment } },
    infos: { storeEnds: async () => new Map(heard) },
  };
  const stream = { store: { state: () => ({ lastSequence: 5 }) } };
  return hasLongestCopy(cluster as never, { assignment, stream } as never);
}

test('a copy in memory goes on only if all peers have responded, and none is better', async () => {
  assert.equal(await isChosen({ A: 5, C: 4 }), true);
  assert.equal(await isChosen({ A: 4, C: 5 }), false);
  assert.equal(await isChosen({ A: 6, C: 4 }), false);
  assert.equal(await isChosen({ A: 4 }), false);
});
