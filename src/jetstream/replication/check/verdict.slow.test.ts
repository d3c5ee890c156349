import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Comparison, type Testimony, type Verdict, verdictOf } from './verdict.ts';

/**
 * One word for each member. A letter is its digest, and a capital letter has more messages than a small one. `a<1` has copied
 * from member 1, counted from 0. `a?` was in doubt, or is an older version. `-` is silent, and `x` is a nats-server.
 */
function comparisonOf(row: string): Comparison {
  const words = row.split(' ');
  const testimonies = new Map<string, Testimony>();
  for (const [at, [digest, mark, ...sources]] of words.entries()) {
    if (digest === '-' || digest === 'x') continue;
    testimonies.set(`${at}`, { digest: digest!, copiedFrom: mark === '?' ? undefined : sources });
  }
  return {
    members: words.map((_, at) => `${at}`),
    testimonies,
    mayTestify: (peer) => words[Number(peer)] !== 'x',
    hasMore: (digest, than) => digest < 'a' && than >= 'a',
  };
}

function verdictsOf(row: string): Verdict[] {
  const comparison = comparisonOf(row);
  return comparison.members.map((self) => verdictOf(self, comparison));
}

// biome-ignore format: a table
const cases: [what: string, members: string, verdicts: string][] = [
  ['all agree', 'a a a', 'equal equal equal'],
  ['a majority agrees, and one is silent', 'a a -', 'equal equal unknown'],
  ['only one answers', 'a - -', 'unknown unknown unknown'],
  ['one has other content', 'a a b', 'outvotes outvotes outvoted'],
  ['one has other content than two copies', 'a? a<0 b', 'outvotes outvotes outvoted'],
  ['all have other content', 'a b c', 'disputed disputed disputed'],
  ['two have other content, and one is silent', 'a b -', 'undecided undecided unknown'],
  ['both of two have other content', 'a b', 'disputed disputed'],
  ['two of five are no majority', 'a b b - -', 'undecided undecided undecided unknown unknown'],
  ['three of five are a majority', 'a b b b -', 'outvoted outvotes outvotes outvotes unknown'],
  ['half is no majority', 'a a b b', 'disputed disputed disputed disputed'],

  ['one has fewer messages', 'a B B', 'lacks outvotes outvotes'],
  ['one has fewer than two copies', 'a B? B<1', 'lacks outvotes outvotes'],
  ['one has more than two witnesses', 'a a B', 'outvotes outvotes outvoted'],
  ['an older version has more than two witnesses', 'a a B?', 'outvotes outvotes outvoted'],
  ['one has more than a member and its copy', 'a a<0 B', 'lacks lacks outvotes'],
  ['one has more than a witness and a member in doubt', 'a a? B', 'lacks lacks outvotes'],
  ['one has more than a witness and its own copy', 'a a<2 B', 'outvotes outvotes outvoted'],
  ['one has more than a member and a copy of both', 'a a<20 B', 'lacks lacks outvotes'],
  ['one has more than a copy of a former member', 'a a<7 B', 'lacks lacks outvotes'],
  ['one has more than two that disagree', 'a b C', 'lacks lacks outvotes'],
  ['a silent member may be the second witness', 'a B -', 'undecided undecided unknown'],
  ['a silent member would be the only witness', 'a? B -', 'lacks outvotes unknown'],
  ['a nats-server will never be a witness', 'a B x', 'lacks outvotes unknown'],
  ['one of two has more', 'a B', 'lacks outvotes'],

  ['two of five have more than three witnesses', 'a a a B B', 'outvotes outvotes outvotes outvoted outvoted'],
  ['three of five have more than two witnesses', 'a a B B B', 'lacks lacks outvotes outvotes outvotes'],
  ['two witnesses of five wait for a majority', 'a a B - -', 'undecided undecided undecided unknown unknown'],
  ['a majority of copies waits for a witness', 'a a<0 a<0 B -', 'undecided undecided undecided undecided unknown'],
  ['a majority of copies has no second witness', 'a a<0 a<1 B B', 'lacks lacks lacks outvotes outvotes'],
];

for (const [what, members, verdicts] of cases) {
  test(`${what}: ${members}`, () => assert.equal(verdictsOf(members).join(' '), verdicts));
}

test('whatever four members report, one of them may still lead, and no two differing ones both win', () => {
  const words = ['a', 'a?', 'a<0', 'a<3', 'b', 'C', 'C?', 'D', '-', 'x'];
  for (let n = 0; n < words.length ** 4; n++) {
    const members = [...`${n}`.padStart(4, '0')].map((digit) => words[Number(digit)]!);
    const row = members.join(' ');
    const verdicts = verdictsOf(row);
    const winners = members.filter((_, at) => verdicts[at] === 'outvotes').map((word) => word[0]);
    assert.ok(new Set(winners).size <= 1, row);
    const losers = verdicts.filter((verdict) => verdict === 'lacks' || verdict === 'outvoted');
    assert.ok(
      losers.length < members.filter((word) => !'-x'.includes(word)).length || losers.length === 0,
      row,
    );
  }
});
