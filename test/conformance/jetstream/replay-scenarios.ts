/**
 * Every recorded JetStream step has the same outcome with our server, byte for byte but for what is masked.
 * Steps on the pending list must still differ. CONFORMANCE_TARGET=nats-server plays the real server instead.
 * CONFORMANCE_ONLY is a pattern for the names of the scenarios; with CONFORMANCE_CLUSTER=1 only clusters play.
 */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { TargetKind } from '../target.ts';
import { readClusterRecorded } from './cluster/recorded.ts';
import { compareScenario, type Difference, showDifference } from './compare.ts';
import { parseRanges, readPending } from './pending.ts';
import { readRecorded } from './recorded.ts';
import { isJetStreamActive } from './run.ts';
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

/** The outcome depends on how much time passes between steps. */
const isTimed = ({ steps }: RecordedScenario): boolean =>
  steps.some((step) => step.do === 'wait' || ('ms' in step && step.ms !== undefined));

/**
 * Beside others a step may come too late for what it is about: some have less than a tenth of a second. So scenarios with
 * waits are played again when something differs, at the end and alone. What differs both times counts; what differed once is told.
 */
async function differencesOf(
  recorded: RecordedScenario,
  turns: Turns,
  tell: (text: string) => void,
): Promise<Difference[]> {
  const play = () => compareScenario(kind, recorded);
  const first = await turns.together(play);
  const { failing, unsteady } = pendingOf(recorded.name);
  const isKnown = first.every(({ number }) => failing.has(number) || unsteady.has(number));
  if (isKnown || !isTimed(recorded)) return first;
  const again = await turns.alone(play);
  for (const one of first) {
    if (!again.some(({ number }) => number === one.number))
      tell(`once: ${recorded.name} ${showDifference(one)}`);
  }
  return again.filter(({ number }) => first.some((one) => one.number === number));
}

type Part = 'sample' | 'rest' | 'cluster';

/** One of each area, and two of clusters. */
const sample =
  `acks-forms-file administered-origin-file advisories api-life backup-file batches-atomic-file
  consumers-per-subject direct-file groups-overflow messages-get-file mirrors-file monitoring publish-plain-file
  pull-policies-file push-policies-file rare-lists restart sources-file stores-plain streams-file
  r1-consumers-per-subject r3-consumers-per-subject`.split(/\s+/);

function partOf({ name, isClustered }: RecordedScenario): Part {
  if (sample.includes(name)) return 'sample';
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
  const scenarios = chosen().filter((one) => partOf(one) === part);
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
        const differences = await differencesOf(recorded, turns, (text) => t.diagnostic(text));
        t.diagnostic(judge(recorded.name, differences));
      });
    }
  });
}
