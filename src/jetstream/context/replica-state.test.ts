import assert from 'node:assert/strict';
import { test } from 'node:test';
import { faults, replicaRights, stateOf } from './replica-state.ts';

test('no other fact gives a replica back a right that one fact takes away', () => {
  for (const fault of [undefined, ...faults]) {
    for (let bits = 0; bits < 16; bits++) {
      const facts = {
        fault,
        isFetching: (bits & 1) > 0,
        isCorrectionDue: (bits & 2) > 0,
        isStoreAhead: (bits & 4) > 0,
        isWithheld: (bits & 8) > 0,
      };
      const { reads, leads, isCopied, testifies, error } = replicaRights[stateOf(facts)];
      const isWhole = fault === undefined && !facts.isFetching;
      assert.deepEqual([leads, isCopied, error === undefined], [isWhole, isWhole, isWhole]);
      assert.equal(testifies, isWhole && !facts.isCorrectionDue && !facts.isStoreAhead);
      assert.equal(reads === 'none', fault !== undefined);
      assert.equal(reads === 'all', fault === undefined && bits === 0);
    }
  }
});
