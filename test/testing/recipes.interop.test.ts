/** The recipes of docs/TESTING.md, with the packed package in a project outside the checkout, under each runner. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { after, test } from 'node:test';
import { buildSync, transformSync } from 'esbuild';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { times } from '../../src/base/test-support/seeds.ts';
import { blocksOf } from '../documents/blocks.ts';
import { PackageUser } from '../embed/package-user.ts';
import { pythonWithClient } from '../interop/python-client.ts';

const user = new PackageUser();
after(() => user.remove());
user.run('bash', ['.ci/install', 'runners'], projectRoot);
user.install('--offline', `./${user.pack().filename}`);
const runners = join(projectRoot, '.cache/runners/node_modules');
symlinkSync(
  join(projectRoot, 'node_modules/@nats-io'),
  join(user.directory, 'node_modules/@nats-io'),
);
symlinkSync(join(runners, 'vitest'), join(user.directory, 'node_modules/vitest'));

const recipes = blocksOf('docs/TESTING.md', 'ts').map(({ text }) => text);
const nodeTest = "import { test } from 'node:test';";

function write(name: string, source: string): string {
  mkdirSync(join(user.directory, name, '..'), { recursive: true });
  user.write(name, name.endsWith('.cjs') ? transformSync(source, { format: 'cjs' }).code : source);
  return name;
}

/** Returns its exit code and all that it has printed. */
function run(command: string, args: readonly string[], more: NodeJS.ProcessEnv = {}) {
  // A test runner inside a test runner would report to the outer one.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const options = {
    cwd: user.directory,
    env: { ...env, NO_COLOR: '1', ...more },
    timeout: 200_000 * times,
  };
  const { status, stdout, stderr } = spawnSync(command, args, options);
  return { status, output: `${stdout}${stderr}` };
}

function passes(
  command: string,
  args: readonly string[],
  wanted: RegExp,
  env?: NodeJS.ProcessEnv,
): void {
  const { status, output } = run(command, args, env);
  assert.equal(status, 0, output);
  assert.match(output, wanted);
}

/** The recipe with the key, with fake timers that are turned on by `call`. */
const withFakeTimers = (call: string): string =>
  recipes[3]!.replace('\ntest(', `\n${call};\ntest(`);

test('the package has no install script', () => {
  const { scripts } = JSON.parse(
    readFileSync(join(user.directory, 'node_modules/tnatsd/package.json'), 'utf8'),
  );
  assert.deepEqual(
    Object.keys(scripts).filter((name) => /^(prepare|(pre|post)?install)$/.test(name)),
    [],
  );
});

test('node:test passes the recipes, none of which sleeps, and ends by itself', () => {
  assert.equal(recipes.length, 5);
  assert.doesNotMatch(recipes.join(), /setTimeout|sleep|delay\(/);
  const files = recipes.map((text, i) => write(`node/${i}.mjs`, text));
  // With TIMES=200, each runs so often. The query makes Node load the file again.
  const imports = files.flatMap((name) =>
    Array.from({ length: times }, (_, i) => `import '../${name}?${i}';`),
  );
  user.write('node/all.mjs', imports.join('\n'));
  passes(process.execPath, ['node/all.mjs'], new RegExp(`pass ${5 * times}\n`));
});

test('each recipe fails when its application is wrong', () => {
  const mistakes = [
    ['order.nak(60_000)', 'order.nak(30_000)'],
    ["order?.string() !== 'poison'", 'delivery === 3'],
    ["msgID: 'order-1', ", ''],
    ['ttl: 3_600_000', 'ttl: 36_000_000'],
    ['num_replicas: 3', 'num_replicas: 1'],
  ] as const;
  const files = mistakes.map(([right, wrong], i) =>
    write(`wrong/${i}.mjs`, recipes[i]!.replace(right, wrong)),
  );
  user.write('wrong/all.mjs', files.map((name) => `import '../${name}';`).join('\n'));
  const { output } = run(process.execPath, ['--test-force-exit', 'wrong/all.mjs']);
  assert.match(output, /pass 0\n. fail 5\n/);
  assert.doesNotMatch(output, /SyntaxError|TypeError|ReferenceError/);
});

test('Vitest passes them, also with fake timers', () => {
  for (const [i, text] of [...recipes, withFakeTimers('vi.useFakeTimers()')].entries())
    write(`vitest/${i}.test.mjs`, text.replace(nodeTest, "import { test, vi } from 'vitest';"));
  const args = ['run', '--dir', 'vitest', '--testTimeout', '60000', '--maxWorkers', '1'];
  passes(process.execPath, [join(runners, 'vitest/vitest.mjs'), ...args], /Tests +6 passed \(6\)/);
});

test('Jest passes them, also with fake timers from the start, and a server runs under jsdom', () => {
  const fake = "jest.useFakeTimers({ doNotFake: ['queueMicrotask'] });";
  for (const [i, text] of recipes.entries())
    write(`jest/${i}.test.cjs`, text.replace(nodeTest, ''));
  user.write('jest/fake.test.cjs', `${fake} require('./3.test.cjs');`);
  user.write(
    'jest/jsdom.test.cjs',
    `/** @jest-environment ${join(runners, 'jest-environment-jsdom')} */
    test('it starts', require('tnatsd/testing').natsTest(({ clock }) => clock.advance('1h'), { jetstream: { streams: [{ name: 'S' }] } }));`,
  );
  const config = {
    roots: ['jest'],
    testRegex: 'test.cjs$',
    testTimeout: 60_000,
    cacheDirectory: 'cache',
  };
  const args = ['--runInBand', '--config', JSON.stringify(config)];
  passes(
    process.execPath,
    [join(runners, 'jest/bin/jest.js'), ...args],
    /Tests: +7 passed, 7 total/,
  );
});

/** Two recipes as a plain program, with a monitoring port. */
const sample = (index: number): string =>
  recipes[index]!.replace(
    nodeTest,
    "const test = (name, body) => body().then(() => console.log('passed', name));",
  ).replace('{ jetstream: { streams } }', '{ jetstream: { streams }, http: -1 }');

/** npm has installed only the packages for this machine. */
const binaryOf = (scope: string, path: string): string =>
  join(runners, scope, readdirSync(join(runners, scope))[0]!, path);

test('Bun and Deno run a retry and a failover', () => {
  for (const index of [0, 4]) {
    const file = write(`sample-${index}.mjs`, sample(index));
    passes(binaryOf('@oven', 'bin/bun'), [file], /^passed/m, { DO_NOT_TRACK: '1' });
    const env = { DENO_DIR: join(user.directory, 'deno'), DENO_NO_UPDATE_CHECK: '1' };
    passes(binaryOf('@deno', 'deno'), ['run', '--allow-all', file], /^passed/m, env);
  }
});

test("Bun's fake timers neither stop a cluster nor move its clock", () => {
  const fakes = [
    [4, 'jest.useFakeTimers()'],
    [3, 'setSystemTime(new Date(2020, 0))'],
  ] as const;
  for (const [index, call] of fakes) {
    const text = recipes[index]!.replace(
      nodeTest,
      `import { jest, setSystemTime, test } from 'bun:test'; ${call};`,
    );
    const check =
      "test('time', async () => (await import('tnatsd/testing')).natsTest(({ clock }) => assert.ok(clock.now().getFullYear() > 2020))());";
    const args = [
      'test',
      '--timeout',
      '60000',
      `./${write(`bun/${index}.test.mjs`, `${text}\n${check}`)}`,
    ];
    passes(binaryOf('@oven', 'bin/bun'), args, /2 pass/, { DO_NOT_TRACK: '1' });
  }
});

test('a test that times out ends under each runner, and leaves no store', () => {
  const common = `import { natsTest } from 'tnatsd/testing';
    const hangs = natsTest(() => new Promise(() => {}), { jetstream: true });
    const shows = natsTest((_, given) => console.log('given', given.name));`;
  const likeJest = `${common} test('hangs', hangs, 1000); test.each([{ name: 'row' }])('shows', shows, 60000);`;
  write('late-vitest/a.test.mjs', `import { test } from 'vitest'; ${likeJest}`);
  write('late-jest/a.test.cjs', likeJest);
  const jest = JSON.stringify({
    roots: ['late-jest'],
    testRegex: 'test.cjs$',
    cacheDirectory: 'cache',
  });
  const TMPDIR = join(user.directory, 'late-tmp');
  mkdirSync(TMPDIR);
  for (const args of [
    [
      write(
        'late.mjs',
        `${nodeTest} ${common} test('hangs', { timeout: 1000 }, hangs); test('row', shows);`,
      ),
    ],
    [
      join(runners, 'vitest/vitest.mjs'),
      'run',
      '--dir',
      'late-vitest',
      '--disableConsoleIntercept',
    ],
    [join(runners, 'jest/bin/jest.js'), '--runInBand', '--config', jest],
  ]) {
    const { status, output } = run(process.execPath, args, { TMPDIR });
    assert.equal(status, 1, output);
    assert.match(output, /given row/);
    assert.doesNotMatch(readdirSync(TMPDIR).join(), /tnatsd/);
  }
});

test('a bundle that is an ES module runs with the banner of the manual', () => {
  const [, js] = /--banner:js="(.*)"/.exec(blocksOf('docs/EMBEDDING.md', 'text')[0]!.text)!;
  const entryPoints = [join(user.directory, write('entry.mjs', sample(0)))];
  const outfile = join(user.directory, 'bundle.mjs');
  buildSync({
    entryPoints,
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    banner: { js: js! },
  });
  passes(process.execPath, [outfile], /^passed/m);
});

test('the recipe in Python passes, and fails if nothing is lost', () => {
  const python = pythonWithClient();
  assert.ok('env' in python, JSON.stringify(python));
  const PATH = [join(user.directory, 'node_modules/.bin'), process.env['PATH']].join(delimiter);
  const env = { ...python.env, PATH, no_proxy: '127.0.0.1' };
  const { text } = blocksOf('docs/TESTING.md', 'python')[0]!;
  passes('python3', ['-c', text], /^$/, env);
  assert.match(
    run('python3', ['-c', text.replace(/^.*"loseAcks".*$/m, '')], env).output,
    /TimeoutError/,
  );
});
