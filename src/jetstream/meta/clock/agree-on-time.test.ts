import assert from 'node:assert/strict';
import { test } from 'node:test';
import { agreeOnTime } from './agree-on-time.ts';

/** Each word is one server: its wall clock in seconds, and behind a slash the time that was last confirmed to it. */
function agree(servers: string, quorum: number): string {
  const readings = servers.split(' ').map((word, at) => {
    const [wallMs, confirmedMs] = word.split('/').map((seconds) => 1000 * Number(seconds));
    return { peer: `${at}`, wallMs: wallMs!, confirmedMs, isWrong: false };
  });
  const agreement = agreeOnTime(readings, quorum);
  if (agreement.kind === 'unknown') return 'unknown';
  if (agreement.kind === 'disputed')
    return `between ${agreement.earliestMs / 1000} and ${agreement.latestMs / 1000}`;
  return `${agreement.timeMs / 1000}${agreement.isMajority ? ' by majority' : ''}`;
}

// biome-ignore format: a table
const cases: [what: string, servers: string, quorum: number, agreement: string][] = [
  ['three close clocks give the middle one', '102 100 101', 2, '101 by majority'],
  ['one clock is far ahead', '9000 100 101', 2, '101 by majority'],
  ['one clock is far behind', '101 5 100', 2, '100 by majority'],
  ['two clocks are just within the tolerance', '105 100', 2, '100 by majority'],
  ['two clocks are just beyond the tolerance', '105.001 100', 2, 'between 100 and 105.001'],
  ['a majority of clocks corrects the confirmed time', '500/100 500/100 100/100', 2, '500 by majority'],
  ['the only server of its cluster trusts its clock', '100', 1, '100 by majority'],
  ['a server that hears nobody does not trust its clock', '100', 2, 'unknown'],
  ['a server that hears nobody keeps its confirmed time', '9000/100', 2, '100'],
  ['a confirmed time settles a difference', '9000 100/100', 2, '100'],
  ['the confirmed time of the steadier clock comes first', '9000/103 100/100', 2, '100'],
  ['two confirmed times differ', '9000/9000 100/100', 2, 'between 100 and 9000'],
  ['three different clocks give the middle one', '9000 5 100', 2, '100'],
  ['three different confirmed times give the middle one', '9000/9000 5/5 101/100', 2, '100'],
  ['two equal clocks of five are no majority', '100 101', 3, '100'],
  ['three equal clocks of five are a majority', '5 100 101 102 9000', 3, '101 by majority'],
];

for (const [what, servers, quorum, agreement] of cases) {
  test(what, () => assert.equal(agree(servers, quorum), agreement));
}
