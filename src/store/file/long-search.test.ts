/** A search for a rare subject among many messages that are all in the cache. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { FilterSet } from '../filter-set.ts';
import { bench, into, msg, openBench, runUntil } from '../test-support/store-testing.ts';
import { Segment } from './segment.ts';

const total = 120_000;
const filters = ['s.*.rare'];

/** So many subjects match that the table of subjects is no shortcut. */
async function filled(t: TestContext) {
  const one = bench(1);
  const { time } = one.platform;
  time.settleByTurns();
  const until = <T>(promise: Promise<T>): Promise<T> => runUntil(one.platform, promise);
  const store = await until(openBench(one));
  for (let n = 0; n < total; n++) store.stage(msg('s.x.common', ''));
  for (let n = 0; n < 300; n++) store.stage(msg(`s.${n}.rare`, ''));
  for (let n = 0; n < 10; n++) store.stage(msg('s.x.common', ''));
  await until(store.settled());
  const compared = { inTurn: 0, most: 0 };
  const { matches } = FilterSet.prototype;
  FilterSet.prototype.matches = function (this: FilterSet, buffer, start, end) {
    compared.most = Math.max(compared.most, ++compared.inTurn);
    return matches.call(this, buffer, start, end);
  };
  t.after(() => void (FilterSet.prototype.matches = matches));
  const turn = time.turn.bind(time);
  time.turn = (untilMs) => {
    compared.inTurn = 0;
    return turn(untilMs);
  };
  return { store, until, compared };
}

test('it goes on in later turns, and finds the first match', async (t) => {
  const { store, until, compared } = await filled(t);
  assert.equal(store.readNext(1, filters, into), 'cold');
  await until(store.warmNext(1, filters));
  assert.deepEqual([store.readNext(1, filters, into), into.sequence], ['ok', total + 1]);
  assert.ok(compared.most > 0 && compared.most < 50_000, `${compared.most} in one turn`);
});

test('it is not put off again when another reader with its filters came in between', async (t) => {
  const { store, until } = await filled(t);
  await until(store.warmNext(1, filters));
  assert.equal(store.readNext(total + 302, filters, into), 'none');
  assert.deepEqual([store.readNext(1, filters, into), into.sequence], ['ok', total + 1]);
});

test('a purge of a subject begins where the last one has left off', async (t) => {
  const { store, until } = await filled(t);
  const purge = (keep: number) => until(store.purge({ filter: 's.hot', below: 0, keep }));
  const searches = t.mock.method(Segment.prototype, 'nextMatch');
  for (let round = 0; round < 3; round++) {
    for (let n = 0; n < 40; n++) store.stage(msg('s.hot', ''));
    await until(store.settled());
    assert.equal(await purge(20), round === 0 ? 20 : 40);
  }
  const segments = new Set(searches.mock.calls.map((call) => call.this));
  assert.ok(segments.size <= 2, `${segments.size} segments`);
});
