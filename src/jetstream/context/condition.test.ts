import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { SimTime } from '../../platform/sim/sim-time.ts';
import { SimTrace } from '../../platform/sim/sim-trace.ts';
import { Condition } from './condition.ts';

function setUp() {
  const time = new SimTime(new SimRandom(1), new SimTrace());
  const condition = new Condition({ timers: time, scheduler: time });
  const ends: [boolean, number][] = [];
  const start = time.monotonicMs();
  const wait = (isTrue: () => boolean) =>
    void condition
      .until(isTrue, 1000)
      .then((result) => ends.push([result, Math.round(time.monotonicMs() - start)]));
  return { time, condition, ends, wait };
}

test('a wait ends in the turn that notifies, and is not looked at in between', async () => {
  const { time, condition, ends, wait } = setUp();
  let isTrue = false;
  let looks = 0;
  wait(() => ++looks > 0 && isTrue);
  await time.run(300);
  isTrue = true;
  for (let i = 0; i < 10; i++) condition.notify();
  await time.run(2000);
  assert.deepEqual([ends, looks], [[[true, 300]], 2]);
});

test('what does not come true ends at its time, or with the condition', async () => {
  const { time, condition, ends, wait } = setUp();
  wait(() => false);
  condition.notify();
  await time.run(1500);
  wait(() => false);
  condition.close();
  wait(() => false);
  await time.run(2000);
  assert.deepEqual(ends, [
    [false, 1000],
    [false, 1500],
    [false, 1500],
  ]);
});
