// npm run hunt -- [minutes] [tests|sim|replication|fuzz…]: plays what is random in the tests and in .ci/run with fresh seeds, for so
// many minutes (10). Prints the command that repeats each failure, and ends with 1 if there was any.
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { findTests, isRandom, suiteOf } from './find-tests.mjs';
import { runTests } from './run-tests.mjs';
import { ensureBuilt, ensureInstalled, root } from './setup.mjs';

const args = process.argv.slice(2);
const minutes = /^[\d.]+$/.test(args[0] ?? '') ? Number(args.shift()) : 10;
const end = performance.now() + minutes * 60_000;
const turnSeconds = 60;

ensureInstalled();
await ensureBuilt();
const { bundleTests } = await import('./bundle.mjs');
let randomTests;

async function playTests(seed) {
  if (randomTests === undefined) {
    const names = findTests().filter((name) => ['quick', 'slow'].includes(suiteOf(name)));
    const { pathOf, inputs } = await bundleTests(names);
    randomTests = names
      .filter((name) => isRandom(name, inputs))
      .map((name) => ({ name, path: pathOf(name) }));
  }
  const env = { ...process.env, SEED: String(seed) };
  const { failed, flaky } = await runTests(randomTests, { cwd: root, env });
  return [...failed, ...flaky].map((name) => `SEED=${seed} npm test -- ${name}`);
}

/** A program that takes --seconds and --seed. */
async function playProgram(script, seed, ...more) {
  const left = Math.ceil((end - performance.now()) / 1000);
  const seconds = Math.max(1, Math.min(turnSeconds, left));
  const command = [
    `scripts/${script}.mjs`,
    '--seconds',
    String(seconds),
    '--seed',
    String(seed),
    ...more,
  ];
  const child = spawn(process.execPath, command, { cwd: root, stdio: 'inherit' });
  const code = await new Promise((done) => child.on('exit', done));
  return code === 0 ? [] : [`node ${command.join(' ')}`];
}

const parts = {
  tests: playTests,
  sim: (seed) => playProgram('sim', seed),
  replication: (seed) => playProgram('sim', seed, '--only', 'replication'),
  fuzz: (seed) => playProgram('fuzz', seed),
};
const unknown = args.find((name) => !Object.hasOwn(parts, name));
if (unknown !== undefined) {
  console.error(`no part named "${unknown}"; there are: ${Object.keys(parts).join(' ')}`);
  process.exit(2);
}
const wanted = args.length > 0 ? args : Object.keys(parts);
const failures = [];
let turns = 0;
while (performance.now() < end) {
  const seed = randomInt(2 ** 30);
  const part = wanted[turns++ % wanted.length];
  console.log(`hunt: ${part}, seed ${seed}`);
  failures.push(...(await parts[part](seed)));
}
for (const command of failures) console.log(`hunt: fails: ${command}`);
console.log(`hunt: ${turns} turns, ${failures.length === 0 ? 'nothing found' : 'see above'}`);
process.exitCode = failures.length === 0 ? 0 : 1;
