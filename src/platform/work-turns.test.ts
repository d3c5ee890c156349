import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from './sim/sim-random.ts';
import { SimTime } from './sim/sim-time.ts';
import { SimTrace } from './sim/sim-trace.ts';
import { workTurns } from './work-turns.ts';

test('however many work in pieces, one of them goes on in each turn of the loop', async () => {
  const time = new SimTime(new SimRandom(1), new SimTrace());
  const order: string[] = [];
  let turns = 0;
  const work = async (name: string): Promise<void> => {
    for (let i = 0; i < 3; i++) {
      await workTurns(time).next();
      order.push(`${name}${turns}`);
    }
  };
  const all = Promise.all(['a', 'b', 'c'].map(work));
  const { turn } = time;
  time.turn = (until) => {
    turns++;
    return turn.call(time, until);
  };
  await time.runUntil(all);
  assert.deepEqual(order, ['a1', 'b2', 'c3', 'a4', 'b5', 'c6', 'a7', 'b8', 'c9']);
});
