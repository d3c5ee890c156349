/** The files of the recorded corpus: one step per line, and what came of it. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../../src/base/test-support/project-root.ts';
import type { RecordedScenario, Step } from './step.ts';

const dir = join(projectRoot, 'test/conformance/recorded/jetstream');

interface File {
  reference: string;
  name: string;
  config: string;
  /** A step and its outcome; no outcome where it is not compared. */
  steps: [Step, string?][];
}

export function writeRecorded({ steps, outcomes, ...head }: RecordedScenario): void {
  mkdirSync(dir, { recursive: true });
  const lines = steps.map((step, i) =>
    JSON.stringify([step, outcomes[i]]).replace(/,null\]$/, ']'),
  );
  const text = JSON.stringify({ ...head, steps: [] }).replace(
    /\[\]\}$/,
    () => `[\n${lines.join(',\n')}\n]}\n`,
  );
  writeFileSync(join(dir, `${head.name}.json`), text);
}

/** All recorded scenarios whose name contains the text. */
export function readRecorded(wanted = ''): RecordedScenario[] {
  return readdirSync(dir)
    .filter((file) => file.endsWith('.json') && file.includes(wanted))
    .sort()
    .map((file) => {
      const { steps, ...head } = JSON.parse(readFileSync(join(dir, file), 'utf8')) as File;
      return {
        ...head,
        steps: steps.map(([step]) => step),
        outcomes: steps.map(([, outcome]) => outcome),
      };
    });
}
