/**
 * tnatsd and nats-server take turns on one store: each recorded story of a stream on disk comes out as it
 * does when nats-server alone goes through it, whoever of the two begins.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCombinations } from '../../src/base/test-support/sample.ts';
import { showDifference } from '../conformance/jetstream/compare.ts';
import { readRecorded } from '../conformance/jetstream/recorded.ts';
import { isJetStreamActive, ScenarioRun } from '../conformance/jetstream/run.ts';
import { findReference, type TargetKind } from '../conformance/target.ts';

const missing = findReference() === undefined && process.env.CI !== 'true';
const active = isJetStreamActive('tnatsd').catch(() => false);
const turns: [TargetKind, TargetKind][] = [
  ['nats-server', 'tnatsd'],
  ['tnatsd', 'nats-server'],
];

const stories = readRecorded('stores-');
const played = sampleCombinations({ name: stories.map(({ name }) => name), turns }, 6);
for (const {
  name,
  turns: [first, second],
} of played) {
  const recorded = stories.find((one) => one.name === name)!;
  test(`${recorded.name}: ${first}, then ${second}, in turns on one store`, {
    timeout: 60_000,
    skip: missing,
  }, async (t) => {
    if (!(await active)) {
      console.error(`\n*** SKIPPED: ${recorded.name}: JetStream is not active ***\n`);
      return t.skip('JetStream is not active');
    }
    const run = new ScenarioRun(first, recorded, recorded.outcomes);
    run.other = second;
    const outcomes = await run.play(50_000);
    const differences = recorded.steps.flatMap((step, number) => {
      const [expected, got] = [recorded.outcomes[number], outcomes[number] ?? ''];
      return expected === undefined || got === expected
        ? []
        : [showDifference({ number, step, expected, got })];
    });
    const shown = differences.slice(0, 8).join('\n');
    assert.equal(differences.length, 0, `${differences.length} differences\n${shown}`);
  });
}
