// npm test [-- paths or substrings…]: runs the tests on node:test.
// Without arguments: the quick suite. With texts: every file whose path contains one, of whatever suite.
// --suite=slow,cluster chooses suites; scripts/find-tests.mjs says which file is in which.
// --short leaves out the files that only the full run of CI plays (scripts/short-tier.mjs).
// --sample=3 runs about one in three of the chosen files, and at least one of each directory; all of them with WHOLE=1.
import { availableParallelism } from 'node:os';
import { dirname } from 'node:path';
import { findTests, isInShortTier, limitsOf, suiteOf, suites } from './find-tests.mjs';
import { runTests } from './run-tests.mjs';
import { ensureBuilt, ensureInstalled, root } from './setup.mjs';

function refuse(text) {
  console.error(text);
  process.exit(1);
}

const args = process.argv.slice(2);
const texts = args.filter((arg) => !arg.startsWith('--'));
const flags = args.filter((arg) => arg.startsWith('--') && !/^--(suite=|sample=|short$)/.test(arg));
const named = args.flatMap((arg) => /^--suite=(.*)/.exec(arg)?.[1].split(',') ?? []);
const oneIn = Number(args.find((arg) => arg.startsWith('--sample='))?.split('=')[1] ?? 1);
if (!(oneIn >= 1)) refuse('--sample needs a number of at least 1, as in --sample=3');
const unknown = named.find((suite) => !suites.includes(suite));
if (unknown !== undefined) refuse(`no suite "${unknown}"; there are: ${suites.join(' ')}`);
const wanted = named.length > 0 ? named : texts.length > 0 ? suites : ['quick'];
const chosen = findTests()
  .filter((name) => texts.length === 0 || texts.some((text) => name.includes(text)))
  .filter((name) => wanted.includes(suiteOf(name)))
  .filter((name) => !args.includes('--short') || isInShortTier(name));
const vain = texts.find((text) => !chosen.some((name) => name.includes(text)));
if (vain !== undefined) refuse(`no test file matches ${vain}`);

ensureInstalled();
await ensureBuilt();
// An older Node would fail on a static import, before it is told what it needs.
const { sample } = await import('../src/base/test-support/sample.ts');
const names = sample(chosen, { oneIn, nameOf: (name) => name, areasOf: (name) => [dirname(name)] });
const files = names.map((name) => ({ name, ...limitsOf(name) }));
// Simulations never wait, so more of them than processors only cost memory.
const atOnce = wanted.join() === 'simulated' ? availableParallelism() : undefined;
const { failed } = await runTests(files, { cwd: root, flags, atOnce });
process.exitCode = failed.length === 0 ? 0 : 1;
