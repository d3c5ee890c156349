import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../../../platform/sim/sim-random.ts';
import { SimTime } from '../../../platform/sim/sim-time.ts';
import { SimTrace } from '../../../platform/sim/sim-trace.ts';
import { Condition } from '../../context/condition.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import { ReadBarrier } from './read-barrier.ts';

/** A leader that has committed index 7 and applied index 5, with one read waiting. */
function withOneRead() {
  const time = new SimTime(new SimRandom(1), new SimTrace());
  const rounds = { begun: 0, confirmed: 0 };
  const core = {
    commitIndex: 7,
    beginRound: (): number => ++rounds.begun,
    isRoundConfirmed: (number: number): boolean => number <= rounds.confirmed,
  };
  const host = { clock: time, timers: time, scheduler: time };
  const act = (work: (on: typeof core) => number) => work(core);
  const group = { core, applied: 5, act, changes: new Condition(host) };
  const barrier = new ReadBarrier(host, group as unknown as RaftGroup);
  const results: boolean[] = [];
  barrier.pass((isCurrent) => results.push(isCurrent));
  time.runSync(1);
  const step = (): void => {
    barrier.onStep();
    time.runSync(1);
  };
  return { time, rounds, group, results, step };
}

test('a read waits until everything is applied that was committed when its round began', () => {
  const { rounds, group, results, step } = withOneRead();
  rounds.confirmed = rounds.begun;
  group.applied = 6;
  step();
  assert.deepEqual(results, []);
  // What is committed later does not hold it up.
  group.core.commitIndex = 9;
  group.applied = 7;
  step();
  assert.deepEqual(results, [true]);
});

test('a read fails if the majority answers but the store stays behind', () => {
  const { time, rounds, results } = withOneRead();
  rounds.confirmed = Number.POSITIVE_INFINITY;
  time.runSync(3000);
  assert.deepEqual(results, [false]);
});

test('a handover learns that the last read has passed, although the group takes no further step', async () => {
  const { time, rounds, group, results, step } = withOneRead();
  let isTold = false;
  void group.changes.until(() => results.length > 0, 2000).then(() => (isTold = true));
  // An earlier step in the same turn has the waiters checked before the read passes.
  group.changes.notify();
  rounds.confirmed = rounds.begun;
  group.applied = 7;
  step();
  await time.run(1);
  assert.deepEqual([results, isTold], [[true], true]);
});
