/**
 * Every recorded JetStream step has the same outcome with our server, byte for byte but for what is masked.
 * Steps on the pending list must still differ. CONFORMANCE_TARGET=nats-server plays the real server instead.
 * CONFORMANCE_ONLY is a pattern for the names of the scenarios, which are then not sampled; with CONFORMANCE_CLUSTER=1 only clusters play.
 */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type SampleRule, sample } from '../../../src/base/test-support/sample.ts';
import type { TargetKind } from '../target.ts';
import { readClusterRecorded } from './cluster/recorded.ts';
import { compareScenario, type Difference, showDifference } from './compare.ts';
import { parseRanges, readPending } from './pending.ts';
import { readRecorded } from './recorded.ts';
import { isJetStreamActive } from './run.ts';
import { differencesOf } from './second-play.ts';
import type { RecordedScenario } from './step.ts';
import { Turns } from './turns.ts';

const kind: TargetKind =
  process.env.CONFORMANCE_TARGET === 'nats-server' ? 'nats-server' : 'tnatsd';
const pending = kind === 'tnatsd' ? readPending() : {};

const pendingOf = (name: string) => ({
  failing: parseRanges(pending[name]?.failing),
  unsteady: parseRanges(pending[name]?.unsteady),
});

function judge(name: string, differences: Difference[]): string {
  const { failing, unsteady } = pendingOf(name);
  const differing = new Set(differences.map(({ number }) => number));
  const unexpected = differences.filter(
    ({ number }) => !failing.has(number) && !unsteady.has(number),
  );
  const shown = unexpected.slice(0, 10).map((one) => showDifference(one));
  assert.equal(unexpected.length, 0, `${unexpected.length} differences\n${shown.join('\n')}`);
  const passing = [...failing].filter((number) => !differing.has(number));
  assert.deepEqual(passing, [], 'pending steps pass: node scripts/pending-jetstream.mjs');
  return `${differing.size} pending`;
}

type Part = 'sample' | 'rest' | 'cluster';

/** One of each area, and two of clusters. */
const quick =
  `acks-forms-file administered-origin-file advisories api-life backup-file batches-atomic-file
  consumers-per-subject direct-file groups-overflow messages-get-file mirrors-file monitoring publish-plain-file
  pull-policies-file push-policies-file rare-lists restart sources-file stores-plain streams-file
  r1-consumers-per-subject r3-consumers-per-subject`.split(/\s+/);

/** A single server plays all scenarios. A cluster plays each area with three replicas (`r3-pull`), and a few scenarios with one. */
const inClusters: SampleRule<RecordedScenario> = {
  oneIn: 30,
  nameOf: ({ name }) => name,
  areasOf: ({ name }) => [name.startsWith('r1-') ? 'r1' : name.split('-', 2).join('-')],
};

function partOf({ name, isClustered }: RecordedScenario): Part {
  if (quick.includes(name)) return 'sample';
  return isClustered ? 'cluster' : 'rest';
}

function chosen(): RecordedScenario[] {
  const { CONFORMANCE_ONLY: only = '', CONFORMANCE_CLUSTER: clusterOnly } = process.env;
  const singles = clusterOnly === '1' ? [] : readRecorded();
  const all = [...readClusterRecorded(only), ...singles].filter(({ name }) => name.match(only));
  assert.ok(all.length > 0, `no scenario matches ${only}`);
  return all;
}

/** Registers the tests of one part, of which so many are played at once. */
export function replayScenarios(part: Part, concurrency: number): void {
  const ofPart = chosen().filter((one) => partOf(one) === part);
  const isNarrowed = process.env.CONFORMANCE_ONLY !== undefined;
  const scenarios = part === 'cluster' && !isNarrowed ? sample(ofPart, inClusters) : ofPart;
  if (scenarios.length === 0) return void test.skip('the chosen scenarios are in other parts');
  // Each server is ended with this process.
  process.setMaxListeners(10 * concurrency);
  const active = isJetStreamActive(kind);
  const turns = new Turns(concurrency);
  describe('JetStream as recorded', { concurrency: true }, () => {
    for (const recorded of scenarios) {
      const compared = recorded.outcomes.filter((outcome) => outcome !== undefined).length;
      test(`jetstream ${recorded.name}: ${compared} recorded steps`, async (t) => {
        if (!(await active)) return t.skip('SKIPPED: JetStream is not active');
        const { failing, unsteady } = pendingOf(recorded.name);
        const differences = await differencesOf(recorded, turns, {
          play: () => compareScenario(kind, recorded),
          isPending: ({ number }) => failing.has(number) || unsteady.has(number),
          onRepeat: (first) => t.diagnostic(`once: ${recorded.name} ${showDifference(first)}`),
        });
        t.diagnostic(judge(recorded.name, differences));
      });
    }
  });
}
