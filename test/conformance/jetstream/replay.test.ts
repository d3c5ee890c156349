/**
 * Every recorded JetStream step has the same outcome with our server, byte for byte but for what is masked.
 * Steps on the pending list must still differ. CONFORMANCE_TARGET=nats-server plays the real server instead.
 * Clusters play a sample; with CONFORMANCE_CLUSTER=1 only they play, all that match CONFORMANCE_ONLY.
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

const kind: TargetKind =
  process.env.CONFORMANCE_TARGET === 'nats-server' ? 'nats-server' : 'tnatsd';
const pending = kind === 'tnatsd' ? readPending() : {};

const active = isJetStreamActive(kind);

function judge(name: string, differences: Difference[]): string {
  const failing = parseRanges(pending[name]?.failing);
  const unsteady = parseRanges(pending[name]?.unsteady);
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
const isTimed = ({ steps, isClustered }: RecordedScenario): boolean =>
  isClustered === true ||
  steps.some((step) => step.do === 'wait' || ('ms' in step && step.ms !== undefined));

/**
 * On a busy machine a step may come too late for what it is about. So scenarios with waits are played again when
 * something differs, and what differs both times counts; what differed once is told.
 */
async function differencesOf(
  recorded: RecordedScenario,
  tell: (text: string) => void,
): Promise<Difference[]> {
  const first = await compareScenario(kind, recorded);
  if (first.length === 0 || !isTimed(recorded)) return first;
  const again = await compareScenario(kind, recorded);
  for (const one of first) {
    if (!again.some(({ number }) => number === one.number)) tell(`once: ${showDifference(one)}`);
  }
  return again.filter(({ number }) => first.some((one) => one.number === number));
}

/** What others show nearly as well is left to CONFORMANCE_FULL=1, as it is set in CI. */
const full = process.env.CONFORMANCE_FULL === '1' || (process.env.CONFORMANCE_ONLY ?? '') !== '';
const lesser =
  /^(streams-pairs|consumers-pairs|streams-update-[1-7]|consumers-update-[1-3])$|-memory$/;

const clusterSample = '^(r1-consumers-per-subject|r3-consumers-per-subject)$';

function chosen(only = ''): RecordedScenario[] {
  if (process.env.CONFORMANCE_CLUSTER === '1') return readClusterRecorded(only);
  const singles = readRecorded(only).filter(({ name }) => full || !lesser.test(name));
  return only === '' ? [...readClusterRecorded(clusterSample), ...singles] : singles;
}

describe('JetStream as recorded', { concurrency: 3 }, () => {
  for (const recorded of chosen(process.env.CONFORMANCE_ONLY)) {
    const compared = recorded.outcomes.filter((outcome) => outcome !== undefined).length;
    test(`jetstream ${recorded.name}: ${compared} recorded steps`, async (t) => {
      if (!(await active)) return t.skip('SKIPPED: JetStream is not active');
      const differences = await differencesOf(recorded, (text) => t.diagnostic(text));
      t.diagnostic(judge(recorded.name, differences));
    });
  }
});
