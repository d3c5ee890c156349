/** A member acts on a difference only when the leader's repeat has shown the same difference again. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../platform/logger.ts';
import { SimRandom } from '../../../platform/sim/sim-random.ts';
import { SimTime } from '../../../platform/sim/sim-time.ts';
import { SimTrace } from '../../../platform/sim/sim-trace.ts';
import { CopySources } from '../driver/copy-sources.ts';
import { encodeCheck } from './check-entry.ts';
import type { CheckReport } from './check-exchange.ts';
import { ReplicaCheck, type ReplicaCheckParts } from './replica-check.ts';

/** One letter for the digest of each of three members, beginning with the one under test. */
type Round = `${'first' | 'repeat'} ${string}`;

/** Returns the verdicts that the member was sure of, and the number of errors that it has logged. */
function play(rounds: readonly Round[]): { sure: string[]; errors: number } {
  const outcome = { sure: [] as string[], errors: 0 };
  const peers = ['self', 'second', 'third'];
  let report: (report: CheckReport) => void = () => {};
  let digests = '';
  const parts = {
    group: {
      name: 'G',
      isCurrent: true,
      applied: 0,
      core: { lastIndex: 0, members: { peers } },
      sources: new CopySources([]),
    },
    hasFeature: () => true,
    exchange: {
      self: 'self',
      counts: { checks: 0, differences: 0 },
      pace: { spend() {} },
      listen: (_group: string, listener: typeof report) => void (report = listener),
      notify() {},
    },
    timers: new SimTime(new SimRandom(1), new SimTrace()),
    logger: { ...silentLogger, error: () => outcome.errors++ },
  };
  const member = new ReplicaCheck(parts as unknown as ReplicaCheckParts, {
    remedy: '',
    label: 'stream S',
    digest: () => digests[0],
    onCheck() {},
    onWanted() {},
    onVerdict: (verdict, _check, isSure) => {
      if (isSure) outcome.sure.push(verdict);
    },
  });
  for (const [at, round] of rounds.entries()) {
    const index = at + 1;
    const isRepeat = round.startsWith('repeat');
    digests = round.slice(-peers.length);
    void member.apply(encodeCheck({ first: 1, last: 9, passNext: undefined, isRepeat }), index);
    for (const other of [1, 2])
      report({
        group: 'G',
        peer: peers[other]!,
        index,
        place: 0,
        digest: digests[other]!,
        copiedFrom: [],
      });
  }
  return outcome;
}

// biome-ignore format: a table
const cases: [what: string, Round[], sure: string[]][] = [
  ['a first difference', ['first baa'], []],
  ['a difference that only the repeat shows', ['first aaa', 'repeat baa'], []],
  ['two differences of which neither is a repeat', ['first baa', 'first baa'], []],
  ['a repeat with another verdict', ['first abc', 'repeat baa'], []],
  ['a difference that a repeat has cleared before', ['first baa', 'repeat aaa', 'repeat baa'], []],
  ['a difference that the repeat shows again', ['first baa', 'repeat baa'], ['outvoted']],
];

for (const [what, rounds, sure] of cases) {
  test(`a member ${sure.length > 0 ? 'acts' : 'does not act'} on ${what}`, () => {
    assert.deepEqual(play(rounds), { sure, errors: sure.length });
  });
}
