import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { projectRoot } from '../src/base/test-support/project-root.ts';

const inProject = (path: string): string => join(projectRoot, path);
const script = (name: string) => import(pathToFileURL(inProject(`scripts/${name}.mjs`)).href);
const { findTests, isInShortTier, suiteOf, suites } = await script('find-tests');
const { slowTests } = await script('slow-tests');

test('a new file is quick, and no suite is empty', () => {
  assert.equal(suiteOf('src/new/thing.test.ts'), 'quick');
  assert.equal(suiteOf('src/new/thing.interop.test.ts'), 'interop');
  assert.deepEqual(new Set(findTests().map(suiteOf)), new Set(suites));
});

test('a slow file is simulated only if nothing in it or its harness uses the time of the machine', () => {
  assert.equal(suiteOf('test/replication/moves/crash-while-moving.test.ts'), 'simulated');
  assert.equal(suiteOf('test/mqtt/across-servers.test.ts'), 'slow');
  // It has both simulated servers and real processes.
  assert.equal(suiteOf('test/jetstream/held-limit.test.ts'), 'slow');
});

for (const [file, flag] of Object.entries({ '.ci/run': ' --short', '.ci/full': '' })) {
  test(`${file} runs each suite once`, () => {
    const call = new RegExp(
      `^ *step .* npm test --silent(?: -- --suite=([\\w,]+)${flag})?(?: &)?$`,
      'gm',
    );
    const calls = readFileSync(inProject(file), 'utf8').matchAll(call);
    const called = [...calls].flatMap(([, named = 'quick']) => named.split(','));
    assert.deepEqual(called.sort(), [...suites].sort());
  });
}

test('the short tier has files of every suite, and no browser', () => {
  assert.deepEqual(new Set(findTests().filter(isInShortTier).map(suiteOf)), new Set(suites));
  assert.equal(isInShortTier('test/http/browser.interop.test.ts'), false);
});

test('an entry among the slow tests must name exactly one file', () => {
  for (const [entry, problem] of [
    ['gone.test.ts', /: 0 files end with gone/],
    ['replay.test.ts', /: \d+ files end with replay/],
  ] as const) {
    slowTests.push(entry);
    assert.throws(findTests, problem);
    slowTests.pop();
  }
});

test('an unknown suite is refused, with the list of suites', () => {
  const args = [inProject('scripts/test.mjs'), '--suite=quik'];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.deepEqual([status, stderr], [1, `no suite "quik"; there are: ${suites.join(' ')}\n`]);
});
