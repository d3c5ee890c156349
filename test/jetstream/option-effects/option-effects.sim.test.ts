/** An option that is accepted has its effect: in every kind of stream or consumer, and whatever has happened since it was set. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sample } from '../../../src/base/test-support/sample.ts';
import { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import { consumerTrials } from './consumer-trials.ts';
import { streamTrials } from './stream-trials.ts';
import { type History, playTrials } from './trial.ts';

/** These once had no effect, so they are always played. */
const regressions = /^(replay|rate limit|ack by flow control).* \/ (push|pull) \/ update$/;

const setups: [name: string, start: () => Promise<SimJsCluster>, oneIn: number, History[]][] = [
  ['a single server', () => SimJsCluster.alone(), 10, ['creation', 'update', 'restart']],
  [
    'three replicas',
    () => SimJsCluster.start(),
    200,
    ['creation', 'update', 'restart', 'failover'],
  ],
];

for (const [setup, start, oneIn, histories] of setups) {
  const rows = histories.flatMap((history) =>
    [...consumerTrials(history), ...streamTrials(history)].map((trial) => ({
      trial,
      history,
      name: `${trial.name} / ${history}`,
    })),
  );
  const chosen = new Set(
    sample(rows, { oneIn, nameOf: ({ name }) => name, areasOf: ({ name }) => name.split(' / ') }),
  );
  for (const history of histories) {
    test(`options have their effects on ${setup} after the ${history}`, async () => {
      const trials = rows
        .filter((row) => row.history === history && (chosen.has(row) || regressions.test(row.name)))
        .map(({ trial }) => trial);
      assert.deepEqual(await playTrials(await start(), history, trials), []);
    });
  }
}
