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

/** A loop with a clock, in which each job has three pieces of `pieceMs`. Resolves with the jobs that ran in each turn. */
async function turnsOfJobs(owners: string[], pieceMs: number): Promise<string[]> {
  let nowMs = 0;
  let asked: (() => void)[] = [];
  const yieldThen = (callback: () => void) => asked.push(callback);
  const turns = workTurns({ yieldThen, endOfTurn: yieldThen, fineMs: () => nowMs });
  const ran: string[] = [];
  const work = async (owner: string) => {
    for (let i = 0; i < 3; i++) {
      await turns.of(owner).next();
      nowMs += pieceMs;
      ran[ran.length - 1] += owner;
    }
  };
  for (const owner of owners) void work(owner);
  while (asked.length > 0) {
    const now = asked;
    asked = [];
    ran.push('');
    for (const callback of now) {
      callback();
      await new Promise(setImmediate);
    }
  }
  return ran;
}

test('a turn runs pieces until its time is used up', async () => {
  const lengths = async (pieceMs: number) =>
    (await turnsOfJobs(Array(100).fill('a'), pieceMs)).map((turn) => turn.length);
  // The first turn was asked for when only one piece waited.
  assert.deepEqual(await lengths(1), [1, ...Array(74).fill(4), 3]);
  assert.deepEqual(await lengths(50), Array(300).fill(1));
  const cheap = await lengths(0);
  assert.equal(Math.max(...cheap), 64);
  assert.ok(cheap.length < 10);
});

test('the many jobs of one account delay the job of another by one piece', async () => {
  const order = (await turnsOfJobs([...Array(100).fill('a'), 'b'], 1)).join('');
  assert.equal(order.length, 303);
  assert.ok(order.lastIndexOf('b') <= 8, order.slice(0, 20));
});
