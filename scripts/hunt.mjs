// npm run hunt -- [minutes] [tables|tests|sim|replication|durability|balance|offload|histories|maintenance|sleep|readers|fuzz…]: plays what is random in the tests and in .ci/run with fresh
// seeds, for so many minutes (10). Before that, `tables` plays once and whole what the tests otherwise sample.
// Prints the command that repeats each failure, and ends with 1 if there was any.
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { findTests, isRandom, isSampled, limitsOf, suiteOf } from './find-tests.mjs';
import { runTests } from './run-tests.mjs';
import { ensureBuilt, ensureInstalled, root } from './setup.mjs';

const args = process.argv.slice(2);
const minutes = /^[\d.]+$/.test(args[0] ?? '') ? Number(args.shift()) : 10;
const turnSeconds = 60;

ensureInstalled();
await ensureBuilt();

async function playTests(seed) {
  const randomTests = findTests()
    .filter((name) => ['quick', 'slow', 'simulated'].includes(suiteOf(name)) && isRandom(name))
    .map((name) => ({ name, ...limitsOf(name, true) }));
  const env = { ...process.env, SEED: String(seed), WHOLE: '1' };
  const { failed } = await runTests(randomTests, { cwd: root, env });
  return failed.map((name) => `WHOLE=1 SEED=${seed} npm test -- ${name}`);
}

async function playTables() {
  const hasReference = existsSync(join(root, '.cache/go-bin/nats-server'));
  if (!hasReference)
    console.log(
      'hunt: SKIPPED the tables of the interop suite: run .ci/full first, which installs what they need',
    );
  const names = findTests().filter(
    (name) => isSampled(name) && (hasReference || suiteOf(name) !== 'interop'),
  );
  const files = names.map((name) => ({ name, ...limitsOf(name, true) }));
  const { failed } = await runTests(files, {
    cwd: root,
    env: { ...process.env, WHOLE: '1' },
  });
  return failed.map((name) => `WHOLE=1 npm test -- ${name}`);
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
  durability: (seed) => playProgram('sim', seed, '--only', 'durability'),
  balance: (seed) => playProgram('sim', seed, '--only', 'balance'),
  offload: (seed) => playProgram('sim', seed, '--only', 'offload'),
  maintenance: (seed) => playProgram('sim', seed, '--only', 'maintenance'),
  readers: (seed) => playProgram('sim', seed, '--only', 'readers'),
  sleep: (seed) => playProgram('sim', seed, '--only', 'sleep'),
  histories: (seed) => playProgram('sim', seed, '--only', 'histories'),
  fuzz: (seed) => playProgram('fuzz', seed),
};
const partNames = ['tables', ...Object.keys(parts)];
const unknown = args.find((name) => !partNames.includes(name));
if (unknown !== undefined) {
  console.error(`no part named "${unknown}"; there are: ${partNames.join(' ')}`);
  process.exit(2);
}
const asked = args.length > 0 ? args : partNames;
const wanted = asked.filter((name) => name !== 'tables');
const failures = asked.includes('tables') ? await playTables() : [];
const end = performance.now() + minutes * 60_000;
let turns = 0;
while (wanted.length > 0 && performance.now() < end) {
  const seed = randomInt(2 ** 30);
  const part = wanted[turns++ % wanted.length];
  console.log(`hunt: ${part}, seed ${seed}`);
  failures.push(...(await parts[part](seed)));
}
for (const command of failures) console.log(`hunt: fails: ${command}`);
console.log(`hunt: ${turns} turns, ${failures.length === 0 ? 'nothing found' : 'see above'}`);
process.exitCode = failures.length === 0 ? 0 : 1;
