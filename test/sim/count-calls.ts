import type { TestContext } from 'node:test';
import type { SimTime } from '../../src/platform/sim/sim-time.ts';
import { Patches } from './replication/patches.ts';

/** Counts the calls of a method from now on: all of them, and the most in one turn. The simulator has no clock for work. */
export function countCalls(
  t: TestContext,
  time: SimTime,
  type: { prototype: object },
  name: string,
) {
  const patches = new Patches();
  t.after(() => patches.undo());
  const calls = { all: 0, most: 0 };
  let inTurn = 0;
  patches.around(type, name, (_self, original) => {
    calls.all++;
    calls.most = Math.max(calls.most, ++inTurn);
    return original();
  });
  const turn = time.turn.bind(time);
  time.turn = (untilMs) => {
    inTurn = 0;
    return turn(untilMs);
  };
  return calls;
}
