// Runs test files, each in a process of its own and some at a time. Prints a line for each, everything for one that
// fails, and the sum as Node's own runner does. A file that fails has failed. It runs once more at the end, alone, only to name the
// test at fault and to show whether the failure needs the load of other files.
// A recorded session with timers that differed once and was played again is reported as REPEATED.
// `npm test -- --test-name-pattern=…` and other flags go to Node's runner.
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { testEnv } from './setup.mjs';
import { sideBySide } from './side-by-side.mjs';

const fileMsMax = 600_000;
/** With more the fault is no chance. */
const retriesMax = 8;
/** What a test that passed prints: its line, and the details below it. */
const passed = /^( *)ok \d+ - .*\n(\1 {2}---\n[\s\S]*?\n\1 {2}\.\.\.\n)?/gm;
/** They save processor time. */
const firstRunFlags = [
  `--require=${fileURLToPath(new URL('test-preload.cjs', import.meta.url))}`,
  '--min-semi-space-size=16',
];
/** What test-preload.cjs prints before the file's processor time, in seconds. */
const timeMark = '# processor time';
const counters = ['tests', 'pass', 'fail', 'cancelled', 'skipped', 'todo'];

const running = new Set();
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.on(signal, () => {
    for (const child of running) child.kill(signal);
    process.exit(1);
  });
}

/** Resolves with what the file printed, its counters, and whether all was well. */
function runFile({ name, msMax = fileMsMax }, { cwd, flags = [], env = process.env }, faster = []) {
  const began = performance.now();
  const args = ['--test-reporter=tap', ...faster, ...flags];
  const child = spawn(process.execPath, [...args, name], {
    cwd,
    env: { ...testEnv(env), TNATSD_TIME_MARK: timeMark },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  running.add(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text) => {
      output += text;
    });
  }
  let late = false;
  const timer = setTimeout(() => {
    late = true;
    child.kill('SIGKILL');
  }, msMax);
  return new Promise((done) => {
    child.on('close', (code, signal) => {
      clearTimeout(timer);
      running.delete(child);
      const counts = Object.fromEntries(counters.map((name) => [name, countOf(name, output)]));
      // Node does not count tests that flags leave out.
      const ended = flags.length > 0 ? /^# tests \d/m.test(output) : counts.tests > 0;
      const ok = code === 0 && ended;
      if (!ok && counts.fail + counts.cancelled === 0) {
        counts.fail = 1;
        const [uncaught = ''] = /created the error .*/.exec(output) ?? [];
        const end = late ? `took more than ${msMax / 1000} s` : `ended with ${signal ?? code}`;
        const why = uncaught === '' ? end : `${end}; something ${uncaught}`;
        output += `not ok 1 - the whole file\n  ---\n  error: '${why}'\n  ...\n`;
      }
      const [, cpu = 0] = new RegExp(`${timeMark} ([\\d.]+)`).exec(output) ?? [];
      const seconds = (performance.now() - began) / 1000;
      done({ ok, output, counts, seconds, cpuSeconds: Number(cpu) });
    });
  });
}

function countOf(name, output) {
  const lines = output.match(new RegExp(`^# ${name} (\\d+)$`, 'gm')) ?? [];
  return Number(lines.at(-1)?.split(' ').at(-1) ?? 0);
}

/** The text of the first error, in one line. */
function firstErrorOf(output) {
  const [, name = ''] = /^ *not ok \d+ - (.*)/m.exec(output) ?? [];
  const [, text = ''] = /^ *error: (?:\|-\n)?(.*)/m.exec(output) ?? [];
  return `${name}: ${text.trim()}`.slice(0, 400);
}

function tell(name, { ok, output, counts, seconds, cpuSeconds }) {
  const outcome = `${counts.pass} of ${counts.tests}, ${seconds.toFixed(1)} s, ${cpuSeconds.toFixed(1)} s of processor time`;
  console.log(`${ok ? 'passed' : 'FAILED'} ${name} (${outcome})`);
  for (const [, text] of output.matchAll(/^ *# once: (.*)/gm)) console.log(`REPEATED ${text}`);
  if (!ok) console.log(output.replace(passed, '').replace(/^ *(#|1\.\.|TAP) .*\n/gm, ''));
}

/**
 * Runs `files` (a list of { name, isAlone?, msMax? }) in `cwd`; `flags` are for Node, and `atOnce` limits the files side by side.
 * Resolves with the names of those that failed.
 */
export async function runTests(files, options) {
  const total = Object.fromEntries(counters.map((name) => [name, 0]));
  const failed = [];
  const add = ({ counts }) => {
    for (const name of counters) total[name] += counts[name];
  };
  const began = performance.now();
  const run = async (file) => {
    const outcome = await runFile(file, options, firstRunFlags);
    tell(file.name, outcome);
    add(outcome);
    if (!outcome.ok) failed.push({ file, outcome });
  };
  const together = files.filter(({ isAlone }) => !isAlone);
  await sideBySide(together, run, options.atOnce);
  for (const file of files.filter(({ isAlone }) => isAlone)) await run(file);
  for (const { file, outcome } of failed.length > retriesMax ? [] : failed) {
    const again = await runFile(file, options);
    tell(`${file.name}, once more and alone`, again);
    if (again.ok)
      console.log(
        `FAILED ${file.name}: it passes alone, so look for a race. ${firstErrorOf(outcome.output)}`,
      );
  }
  for (const name of counters) console.log(`# ${name} ${total[name]}`);
  console.log(`# duration_ms ${Math.round(performance.now() - began)}`);
  return { failed: failed.map(({ file }) => file.name) };
}
