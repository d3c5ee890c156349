// npm test [-- paths or substrings…]: bundles the tests and runs them on node:test.
// Without arguments: the quick suite. With texts: every file whose path contains one, of whatever suite.
// --suite=slow,cluster chooses suites; scripts/find-tests.mjs says which file is in which.
import { findTests, suiteOf, suites } from './find-tests.mjs';
import { runTests } from './run-tests.mjs';
import { ensureBuilt, ensureInstalled, root } from './setup.mjs';

/** The cluster suite is one file, in which a step must not wait for the processor: it runs by itself, after the others. */
const clusterMsMax = 1_500_000;

function refuse(text) {
  console.error(text);
  process.exit(1);
}

const args = process.argv.slice(2);
const texts = args.filter((arg) => !arg.startsWith('--'));
const flags = args.filter((arg) => arg.startsWith('--') && !arg.startsWith('--suite='));
const named = args.flatMap((arg) => /^--suite=(.*)/.exec(arg)?.[1].split(',') ?? []);
const unknown = named.find((suite) => !suites.includes(suite));
if (unknown !== undefined) refuse(`no suite "${unknown}"; there are: ${suites.join(' ')}`);
const wanted = named.length > 0 ? named : texts.length > 0 ? suites : ['quick'];
const names = findTests()
  .filter((name) => wanted.includes(suiteOf(name)))
  .filter((name) => texts.length === 0 || texts.some((text) => name.includes(text)));
const vain = texts.find((text) => !names.some((name) => name.includes(text)));
if (vain !== undefined) refuse(`no test file matches ${vain}`);

ensureInstalled();
await ensureBuilt();
const { bundleTests } = await import('./bundle.mjs');
const { pathOf } = await bundleTests(names);
const files = names.map((name) => ({
  name,
  path: pathOf(name),
  ...(suiteOf(name) === 'cluster' && { isAlone: true, msMax: clusterMsMax }),
}));
const { failed } = await runTests(files, { cwd: root, flags });
process.exitCode = failed.length === 0 ? 0 : 1;
