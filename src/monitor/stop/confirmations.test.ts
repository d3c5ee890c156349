import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Confirmations } from './confirmations.ts';

const raftz = (pindex: number, b: unknown, term = 1, state = 'LEADER') => ({
  A: { G: { state, term, pindex, peers: { b } } },
});
const at = (last_replicated_index: unknown, last_seen: unknown) => ({
  last_replicated_index,
  last_seen,
});

test('a follower counts if it has responded during the check, and has the entries from before it', () => {
  const cases: [string, ReturnType<typeof raftz> | undefined, boolean][] = [
    ['idle', raftz(10, at(10, '900ms')), true],
    ['busy, and always behind', raftz(90, at(80, '25µs')), true],
    ['cut off a moment ago', raftz(10, at(10, '1.2s')), false],
    ['responds, but stores nothing', raftz(10, at(9, '1ms')), false],
    ['lacks the entries of a new term', raftz(12, at(10, '1ms'), 2), false],
    ['the leader has stepped down', raftz(10, at(10, '1ms'), 1, 'FOLLOWER'), false],
    ['the leader is silent', undefined, false],
    ['other types', raftz(10, at('10', 1)), false],
    ['unknown to the leader', raftz(10, null), false],
  ];
  for (const [what, second, counts] of cases) {
    const group = new Confirmations('A', 'G', ['a', 'b', 'c'], 'a');
    group.note('a', raftz(10, at(9, '1ms')), 0);
    group.note('a', second, 1100);
    assert.equal(group.errorOf('b') === undefined, counts, what);
  }
});
