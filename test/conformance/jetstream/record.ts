/**
 * Records JetStream of the real server; run by scripts/record-sessions.mjs. What two runs do not agree on is
 * not compared afterwards, and said.
 */

import { mapConcurrently } from '../../../src/base/concurrently.ts';
import { referenceVersion } from '../versions.ts';
import { clusterScenarios, writeClusterRecorded } from './cluster/recorded.ts';
import { showDifference } from './compare.ts';
import { writeRecorded } from './recorded.ts';
import { ScenarioRun } from './run.ts';
import { scenarios } from './scenarios/index.ts';
import type { RecordedScenario, Scenario } from './step.ts';

const lanes = 4;
/** More at once make servers late, and that would be recorded. */
const clusterLanes = 3;
// Each server is ended with this process.
process.setMaxListeners(10 * clusterLanes);

type Outcome = string | undefined;

const play = (scenario: Scenario) => new ScenarioRun('nats-server', scenario).play(600_000);

/** The outcomes that both runs gave. */
function agreed(scenario: Scenario, first: Outcome[], second: Outcome[]): Outcome[] {
  return first.map((outcome, i) => {
    const bad = /<bad |^failed: |^not played/.test(outcome ?? '');
    if (outcome === second[i] && !bad) return outcome;
    const [step, expected, got] = [scenario.steps[i]!, outcome ?? '', second[i] ?? ''];
    console.log(
      `  unsteady: ${scenario.name} ${showDifference({ number: i, step, expected, got })}`,
    );
    if (!scenario.isClustered) process.exitCode = 1;
    return undefined;
  });
}

async function record(scenario: Scenario): Promise<void> {
  const first = await play(scenario);
  const outcomes = agreed(scenario, first, await play(scenario));
  writeRecorded({ reference: referenceVersion, ...scenario, outcomes });
  const compared = outcomes.filter((outcome) => outcome !== undefined).length;
  console.log(`jetstream ${scenario.name}: ${scenario.steps.length} steps, ${compared} compared`);
}

async function recordCluster(scenario: RecordedScenario): Promise<void> {
  try {
    writeClusterRecorded(scenario, agreed(scenario, await play(scenario), await play(scenario)));
    console.log(`jetstream ${scenario.name}: ${scenario.steps.length} steps`);
  } catch (error) {
    console.error(`jetstream ${scenario.name} is not recorded: ${(error as Error).message}`);
    process.exitCode = 1;
  }
}

async function main(): Promise<void> {
  const only = process.env.CONFORMANCE_ONLY ?? '';
  if (process.env.CONFORMANCE_CLUSTER === '1')
    await mapConcurrently(clusterScenarios(only), clusterLanes, recordCluster);
  else
    await mapConcurrently(
      scenarios.filter(({ name }) => name.includes(only)),
      lanes,
      record,
    );
}

main().catch((error: unknown) => {
  console.error(error);
  process.exit(1);
});
