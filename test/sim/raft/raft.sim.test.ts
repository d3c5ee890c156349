import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { raftMs } from './play-raft.ts';
import { simulateRaft } from './raft-simulation.ts';

test('Raft keeps its promises, whatever happens to members, disks and messages', async () => {
  let committed = 0;
  let faults = 0;
  await eachSeed(12, (seed) => {
    const run = simulateRaft(seed, raftMs);
    const again = `run: node scripts/sim.mjs --seed ${seed} --runs 1 --only raft --verbose`;
    assert.equal(run.problems.length, 0, `${run.problems.join('\n')}\n${again}`);
    committed += run.committed;
    faults += run.faults;
  });
  assert.ok(committed > 500 && faults > 500, 'something happened');
});

test('the same seed gives the same course, another one another', () => {
  const [first, again, other] = [7, 7, 8].map((seed) => simulateRaft(seed, 5000));
  assert.deepEqual(again, first);
  assert.notEqual(other!.hash, first!.hash);
});
