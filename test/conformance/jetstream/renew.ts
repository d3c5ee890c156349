/**
 * Renews pending.json: plays every recorded scenario twice. Run by scripts/pending-jetstream.mjs; with
 * `--report <file>` the differences are written there by area.
 */

import { writeFileSync } from 'node:fs';
import { mapConcurrently } from '../../../src/base/concurrently.ts';
import { readClusterRecorded } from './cluster/recorded.ts';
import { compareScenario, type Difference, showDifference } from './compare.ts';
import { formatRanges, type PendingSteps, readPending, writePending } from './pending.ts';
import { readRecorded } from './recorded.ts';
import { isJetStreamActive } from './run.ts';
import type { RecordedScenario } from './step.ts';

const isClustered = process.env.CONFORMANCE_CLUSTER === '1';
const lanes = isClustered ? 3 : 2;
// Each server is ended with this process.
process.setMaxListeners(10 * lanes);
const shownPerScenario = 40;

interface Result {
  scenario: RecordedScenario;
  differences: Difference[];
  steps: PendingSteps;
}

async function judge(scenario: RecordedScenario, runs: number): Promise<Result> {
  const differences = await compareScenario('tnatsd', scenario);
  const first = new Set(differences.map(({ number }) => number));
  const second =
    runs > 1 && (first.size > 0 || !isClustered)
      ? new Set((await compareScenario('tnatsd', scenario)).map(({ number }) => number))
      : first;
  const all = [...new Set([...first, ...second])];
  const unsteady = formatRanges(all.filter((n) => first.has(n) !== second.has(n)));
  const failing = formatRanges(all.filter((n) => first.has(n) && second.has(n)));
  const steps = unsteady === '' ? { failing } : { failing, unsteady };
  const compared = scenario.outcomes.filter((outcome) => outcome !== undefined).length;
  console.log(`${scenario.name}: ${all.length} of ${compared} differ`);
  return { scenario, differences, steps };
}

/** The first of them, those that differ in the same way once. */
function showScenario({ scenario, differences }: Result): string {
  const compared = scenario.outcomes.filter((outcome) => outcome !== undefined).length;
  const head = `### ${scenario.name}: ${differences.length} of ${compared} differ`;
  const seen = new Map<string, number>();
  const shown: string[] = [];
  for (const one of differences) {
    const key = showDifference(one, 60).replace(/^.*\n/, '').replace(/\d+/g, '0');
    const count = seen.get(key) ?? 0;
    seen.set(key, count + 1);
    if (count < 2 && shown.length < shownPerScenario) shown.push(showDifference(one));
  }
  return [head, '```', ...shown, '```', ''].join('\n');
}

function writeReport(file: string, results: Result[]): void {
  const areas = new Map<string, string[]>();
  for (const result of results.filter(({ differences }) => differences.length > 0)) {
    const area = result.scenario.name.split('-')[0] ?? '';
    areas.set(area, [...(areas.get(area) ?? []), showScenario(result)]);
  }
  const text = [...areas].map(([area, shown]) => `## ${area}\n\n${shown.join('\n')}`);
  writeFileSync(file, `# JetStream: what differs from the recording\n\n${text.join('\n')}`);
}

async function main(args: string[]): Promise<void> {
  const reportAt = args.indexOf('--report');
  const report = reportAt < 0 ? undefined : args[reportAt + 1];
  const once = args.includes('--once');
  if (!(await isJetStreamActive('tnatsd'))) throw new Error('JetStream is not active');
  const left = (isClustered ? readClusterRecorded : readRecorded)(process.env.CONFORMANCE_ONLY);
  const results: Result[] = [];
  // Clusters take long: what is known is written at once.
  await mapConcurrently(left, lanes, async (scenario) => {
    const result = await judge(scenario, once ? 1 : 2);
    results.push(result);
    results.sort((a, b) => (a.scenario.name < b.scenario.name ? -1 : 1));
    if (report !== undefined) writeReport(report, results);
    if (!args.includes('--dry')) renew(result);
  });
}

function renew({ scenario, steps }: Result): void {
  const others = Object.entries(readPending()).filter(([name]) => name !== scenario.name);
  if (steps.failing !== '' || steps.unsteady !== undefined) others.push([scenario.name, steps]);
  writePending(Object.fromEntries(others.sort(([a], [b]) => (a < b ? -1 : 1))));
}

main(process.argv.slice(2)).catch((error: unknown) => {
  console.error(error);
  process.exit(1);
});
