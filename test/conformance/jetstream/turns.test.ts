import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Turns } from './turns.ts';

test('so many work at once, and who is alone has nobody beside it', async () => {
  const turns = new Turns(2);
  const events: string[] = [];
  const work = (name: string) => async () => {
    events.push(`+${name}`);
    await nextTurn();
    events.push(`-${name}`);
  };
  await Promise.all(
    ['a', 'b', 'c', 'ALONE', 'd'].map((name) =>
      name === 'ALONE' ? turns.alone(work(name)) : turns.together(work(name)),
    ),
  );
  assert.equal(events.join(' '), '+a +b -a +c -b -c +ALONE -ALONE +d -d');
});
