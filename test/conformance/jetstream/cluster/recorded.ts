/**
 * The scenarios of a single server as a cluster of three plays them: `r1-<name>` as they are, `r3-<name>` with three
 * replicas of each stream. Their files have only what the cluster answers otherwise than the single server.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../../../src/base/test-support/project-root.ts';
import { formatRanges, parseRanges } from '../pending.ts';
import { readRecorded } from '../recorded.ts';
import type { RecordedScenario, Step } from '../step.ts';
import { type Edit, editsBetween, withEdits } from './edits.ts';

const dir = join(projectRoot, 'test/conformance/recorded/jetstream-cluster');
/** What other scenarios show nearly as well; configurations are judged alike for any number of replicas. */
const leftOut =
  /-pairs$|^r1-.*-memory$|^r1-consumers-(?!update).*-[06]$|^r3-(api-odd|api-paging|consumers-fields|\w+-update-[1-9])/;

interface File {
  /** Of the steps and the single server's outcomes. */
  digest: string;
  /** Steps on which runs of nats-server did not agree. */
  unsteady: string;
  /** A text, how many pieces it replaces, and where: `<step>:<piece>` with blanks between. */
  edits: [string, number, string][];
}

const fileOf = ({ name }: RecordedScenario): string => join(dir, `${name}.json`);

function digestOf({ steps, outcomes }: RecordedScenario): string {
  return createHash('sha256')
    .update(JSON.stringify([steps, outcomes]))
    .digest('hex')
    .slice(0, 12);
}

function inCluster(step: Step, replicas: number, name: string): Step {
  // What one server has is a matter of chance.
  if (step.do === 'get' && (step.path.startsWith('/jsz') || replicas === 1))
    return { ...step, silent: true };
  if (step.do !== 'ask') return step;
  if (step.to.startsWith('$SYS.REQ.') || (replicas === 1 && step.to.includes('.PEER.')))
    return { ...step, silent: true };
  const { body = '', to, header = '' } = step;
  // A replicated stream of nats-server answers no publisher any more once it has refused one of these.
  if (replicas > 1 && name.startsWith('publish-') && header.includes('Nats-Expected-Last-Msg-Id'))
    return { do: 'wait', ms: 0, silent: true };
  if (replicas === 1 || !/\.STREAM\.(CREATE|UPDATE)\./.test(to) || body.includes('num_replicas'))
    return step;
  return { ...step, body: body.replace(/^\{"/, `{"num_replicas":${replicas},"`) };
}

/** With the outcomes of the single server; `wanted` is a pattern for names. */
export function clusterScenarios(wanted = ''): RecordedScenario[] {
  const all = readRecorded().flatMap((single) =>
    [1, 3].map((replicas) => ({
      ...single,
      name: `r${replicas}-${single.name}`,
      isClustered: true,
      steps: single.steps.map((step) => inCluster(step, replicas, single.name)),
    })),
  );
  return all.filter(({ name }) => !leftOut.test(name) && new RegExp(wanted).test(name));
}

/** `scenario` is one of `clusterScenarios`. */
export function writeClusterRecorded(
  scenario: RecordedScenario,
  outcomes: RecordedScenario['outcomes'],
): void {
  const places = new Map<string, string[]>();
  const unsteady: number[] = [];
  for (const [step, single] of scenario.outcomes.entries()) {
    if (single === undefined || scenario.steps[step]?.silent) continue;
    if (outcomes[step] === undefined) unsteady.push(step);
    for (const [at, removed, text] of editsBetween(single, outcomes[step] ?? single)) {
      const key = `${JSON.stringify(text)},${removed}`;
      places.set(key, [...(places.get(key) ?? []), `${step}:${at}`]);
    }
  }
  const lines = [...places].map(([key, where]) => `\n[${key},"${where.join(' ')}"]`);
  const head = `"digest":"${digestOf(scenario)}","unsteady":"${formatRanges(unsteady)}"`;
  mkdirSync(dir, { recursive: true });
  writeFileSync(fileOf(scenario), `{${head},"edits":[${lines.join(',')}\n]}\n`);
}

/** Those that are recorded. Throws when the single server's recording has changed since. */
export function readClusterRecorded(wanted = ''): RecordedScenario[] {
  return clusterScenarios(wanted)
    .filter((one) => existsSync(fileOf(one)))
    .map(withClusterOutcomes);
}

function withClusterOutcomes(scenario: RecordedScenario): RecordedScenario {
  const file = JSON.parse(readFileSync(fileOf(scenario), 'utf8')) as File;
  if (file.digest !== digestOf(scenario)) {
    throw new Error(`${scenario.name} has changed: record it with CONFORMANCE_CLUSTER=1`);
  }
  const edits = scenario.steps.map((): Edit[] => []);
  for (const [text, removed, places] of file.edits) {
    for (const place of places.split(' ')) {
      const [step = 0, at = 0] = place.split(':').map(Number);
      edits[step]!.push([at, removed, text]);
    }
  }
  const unsteady = parseRanges(file.unsteady);
  const outcomes = scenario.outcomes.map((single, step) =>
    single === undefined || unsteady.has(step) || scenario.steps[step]?.silent
      ? undefined
      : withEdits(single, edits[step]!),
  );
  return { ...scenario, outcomes, singleOutcomes: scenario.outcomes };
}
