import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { projectRoot } from '../src/base/test-support/project-root.ts';

const inProject = (path: string): string => join(projectRoot, path);
const script = (name: string) => import(pathToFileURL(inProject(`scripts/${name}.mjs`)).href);
const { findTests, isInShortTier, suiteOf, suites, testCodeOf } = await script('find-tests');
const { shortTier } = await script('short-tier');

test('the name of a file says its suite, and no suite is empty', () => {
  assert.equal(suiteOf('src/new/thing.test.ts'), 'quick');
  assert.equal(suiteOf('src/new/slow.test.ts'), 'quick');
  assert.equal(suiteOf('src/new/thing.slow.test.ts'), 'slow');
  assert.equal(suiteOf('src/new/thing.sim.test.ts'), 'simulated');
  assert.equal(suiteOf('src/new/thing.interop.test.ts'), 'interop');
  assert.deepEqual(new Set(findTests().map(suiteOf)), new Set(suites));
});

/** Sockets, processes, threads, the official clients, clocks and timers. */
const realTime =
  /'node:(net|tls|https?|child_process|worker_threads|timers)\b|'@nats-io\/transport|performance\.now|Date\.now|setTimeout|\btimeout: \d+_/;
/** It has a real socket beside the simulated one, for harnesses that show other signs too. */
const bothKinds = 'test/sim/admin/wires.ts';

test('no simulated test uses the time of the machine, because it runs at the lowest priority', () => {
  const simulated = findTests().filter((name: string) => suiteOf(name) === 'simulated');
  const code = new Set<string>(simulated.flatMap(testCodeOf));
  code.delete(bothKinds);
  assert.ok(code.size > simulated.length);
  const usesRealTime = (name: string) => realTime.test(readFileSync(inProject(name), 'utf8'));
  assert.deepEqual([...code].filter(usesRealTime), []);
});

test('a test of what is shipped builds it, so that plain `node --test` never runs a stale program', () => {
  const code = new Set<string>(findTests().flatMap(testCodeOf));
  const isStale = (name: string) =>
    /projectRoot, '(bin|dist)[/']/.test(readFileSync(inProject(name), 'utf8'));
  assert.deepEqual([...code].filter(isStale), []);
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

test('an entry of the short tier must name exactly one file', () => {
  for (const [entry, problem] of [
    ['gone.test.ts', /: 0 files end with gone/],
    ['replay.slow.test.ts', /: \d+ files end with replay/],
  ] as const) {
    shortTier.push(entry);
    assert.throws(findTests, problem);
    shortTier.pop();
  }
});

test('an unknown suite is refused, with the list of suites', () => {
  const args = [inProject('scripts/test.mjs'), '--suite=quik'];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.deepEqual([status, stderr], [1, `no suite "quik"; there are: ${suites.join(' ')}\n`]);
});
