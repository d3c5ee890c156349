import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { projectRoot } from '../src/base/test-support/project-root.ts';

/** What scripts/run-tests.mjs prints for a test file with this text. */
function outputFor(text: string): string {
  const cwd = mkdtempSync(join(tmpdir(), 'tnatsd-runner-'));
  try {
    const head = `import assert from 'node:assert'; import fs from 'node:fs'; import net from 'node:net';
      import { after, describe, test } from 'node:test';`;
    writeFileSync(join(cwd, 'one'), `${head}\n${text}`);
    const runner = pathToFileURL(join(projectRoot, 'scripts/run-tests.mjs'));
    const program = `import { runTests } from '${runner.href}';
      const { failed } = await runTests([{ name: 'one' }], { cwd: '.' });
      console.log('failed files:', ...failed);`;
    const args = ['--input-type=module', '-e', program];
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    return spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8' }).stdout;
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

test('tests and hooks belong to their describe', () => {
  const output = outputFor(`const order = [];
    describe('outer', () => {
      describe('inner', () => { after(() => order.push('inner')); test('a', () => order.push('a')); });
      after(() => order.push('outer'));
    });
    test('b', () => assert.deepEqual(order, ['a', 'inner', 'outer']));`);
  assert.match(output, /^passed one \(2 of 2/);
});

test('the processor time of a file includes the processes that it ran', {
  skip: process.platform !== 'linux',
}, () => {
  const output = outputFor(`import { execFileSync } from 'node:child_process';
    test('busy', () => void execFileSync(process.execPath, ['-e', 'while (process.cpuUsage().user < 5e5);']));`);
  const [, seconds] = /^passed one .* ([\d.]+) s of processor time/.exec(output) ?? [];
  assert.ok(Number(seconds) >= 0.5, output);
});

const stray = `Promise.reject(new Error('stray')); await new Promise((done) => setTimeout(done, 5));`;

test('an error that nobody catches fails the file, and the second run names the test', () => {
  const output = outputFor(`test('careless', async () => { ${stray} });`);
  assert.match(output, /^FAILED one, once more and alone.*\n+not ok 1 - careless/m);
  assert.match(output, /^# fail 1$/m);
});

const failsOnce = `test('careless', async () => {
  if (fs.existsSync('ran')) return;
  fs.writeFileSync('ran', ''); ${stray} });`;

test('a file that fails once has failed, also if it uses sockets and passes alone', () => {
  const output = outputFor(`net.createServer().listen(0, '127.0.0.1').unref(); ${failsOnce}`);
  assert.match(output, /^FAILED one: it passes alone.*stray/m);
  assert.match(output, /^# fail 1$/m);
  assert.match(output, /^failed files: one$/m);
});

test('what a test that passes had to play again is told', () => {
  const output = outputFor(`test('late', (t) => { t.diagnostic('once: a timer'); });`);
  assert.match(output, /^REPEATED a timer$/m);
  assert.match(output, /^# fail 0$/m);
});
