import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { projectRoot } from '../../../src/base/test-support/project-root.ts';
import { setBaselineOptions } from '../../../src/options/baseline-options.ts';
import { defaultOptions } from '../../../src/options/default-options.ts';
import { ConfigFileError, type ReportedProblem } from '../../../src/options/option-errors.ts';
import { processConfigFile } from '../../../src/options/process-config.ts';
import { checkOptions } from '../../../src/options/validate/validate-options.ts';
import { isReadOtherwise, type RecordedCase, readRecorded, worldOf } from './recorded.ts';

const recorded = readRecorded();

function problemsOf(one: RecordedCase, options = defaultOptions()): readonly ReportedProblem[] {
  const fixtures = join(projectRoot, 'test/conformance/conf/fixtures');
  const io = {
    ...worldOf(one, recorded),
    stat: (path: string) => statOf(join(fixtures, path)),
  };
  try {
    return processConfigFile('main.conf', io, options).warnings;
  } catch (error) {
    if (!(error instanceof ConfigFileError)) throw error;
    return [...error.warnings, ...error.errors];
  }
}

/** What we say about a file with `-t`, in the words of nats-server that ours stand for. */
function judge(one: RecordedCase): { accepted: boolean; lines: string[] } {
  const known = judged.get(one);
  if (known !== undefined) return known;
  const judgement = judgeNow(one);
  judged.set(one, judgement);
  return judgement;
}

const judged = new Map<RecordedCase, { accepted: boolean; lines: string[] }>();

function judgeNow(one: RecordedCase): { accepted: boolean; lines: string[] } {
  const options = defaultOptions();
  const problems = problemsOf(one, options);
  if (problems.length > 0) return { accepted: false, lines: linesOf(problems) };
  try {
    setBaselineOptions(options);
    checkOptions(options);
  } catch (error) {
    // A second line names the place.
    return { accepted: false, lines: (error as Error).message.split('\n').slice(0, 1) };
  }
  const line = `configuration file main.conf is valid (${options.configDigest})`;
  return { accepted: true, lines: [line] };
}

function statOf(path: string): { isDirectory: boolean; mode: number } | undefined {
  try {
    const stats = statSync(path);
    return { isDirectory: stats.isDirectory(), mode: stats.mode };
  } catch {
    return undefined;
  }
}

function linesOf(problems: readonly ReportedProblem[]): string[] {
  const lines = problems.flatMap(({ natsLine }) => natsLine.split('\n'));
  return lines.filter((line) => line !== '').sort();
}

/** What nats-server adds when it goes on with a block that it could not read; we leave it out. */
const stumbled = /: runtime error: invalid memory address or nil pointer dereference$/;

/** nats-server prints bytes that are not UTF-8 as they are; the recording replaced them. */
function visible(line: string): string {
  return line.replace(/\ufffd+/g, '\ufffd');
}

/** Decided differently on purpose; each is a row of DIFFERENCES.md. */
const different = new Set([
  // nats-server has no places inside the value of an environment variable and trips over it.
  'variable environment array',
  'variable environment map with unknown',
  // What may be a password is not shown.
  'file password that looks like a variable',
]);

/** nats-server prints its memory or a mishap of its runtime here: only the place is compared. */
function placed(line: string): string {
  const mishap = /%!q\(\*conf\.token|0xc0|index out of range \[/.test(line);
  return mishap ? placeOf(line) : line;
}

function placeOf(line: string): string {
  return /^[^:]*:\d+:\d+/.exec(line)?.[0] ?? line;
}

function sameLines(one: RecordedCase): boolean {
  const lines = judge(one).lines.map(visible);
  const said = one.lines.filter((line) => !stumbled.test(line));
  const wanted = said.map(visible).map(placed);
  const got = lines.map((line) => (wanted.includes(line) ? line : placeOf(line)));
  // Where nats-server's lines vary from run to run, ours hold at least what never varies.
  if (one.unstable) return wanted.every((line) => lines.includes(line));
  const same = lines.length === wanted.length;
  return same && wanted.every((line) => lines.includes(line) || got.includes(line));
}

describe('configuration files judged as nats-server -t does', () => {
  const lacksJetStream = ({ lines }: RecordedCase): boolean =>
    lines[0]?.startsWith('mqtt requires JetStream') === true;
  const cases = recorded.cases.filter(
    (one) => !different.has(one.name) && !isReadOtherwise(one) && !lacksJetStream(one),
  );
  test('but mqtt switches JetStream on', () => {
    const refused = recorded.cases.filter(lacksJetStream).filter((one) => !judge(one).accepted);
    assert.deepEqual(refused.map(nameAndLines), []);
  });
  test('the same files are accepted and refused', () => {
    const wrong = cases.filter((one) => judge(one).accepted !== one.accepted);
    assert.deepEqual(wrong.map(nameAndLines), []);
  });
  test('with the same lines', () => {
    const wrong = cases.filter((one) => !sameLines(one));
    assert.deepEqual(wrong.map(nameAndLines), []);
  });
});

test('no line tells how a program in Go stumbled', () => {
  const stumbles = /interface|runtime error|%!|\b(int64|float64|map\[|\[\]string)/;
  const wrong = new Map<string, string>();
  for (const one of recorded.cases) {
    for (const { line } of problemsOf(one)) {
      if (stumbles.test(line))
        wrong.set(line.replace(/^\S+ /, '').replace(/, got.*/, ''), `${one.text} → ${line}`);
    }
  }
  assert.deepEqual([...wrong.values()], []);
});

function nameAndLines(one: RecordedCase): object {
  return { name: one.name, text: one.text, wanted: one.lines, got: judge(one).lines };
}
