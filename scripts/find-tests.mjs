// The test files of the project, the suite of each, and which of them are random.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix, relative } from 'node:path';
import { root } from './setup.mjs';
import { shortTier } from './short-tier.mjs';

export const suites = ['quick', 'slow', 'simulated', 'cluster', 'interop'];

/** They begin before the other files of their suite. */
const longer =
  /^test\/(conformance|crash|sim|replication|release|embed|auth-matrix|mqtt)\/|^test\/interop\/(python|javascript|go)\./;

function* walk(dir) {
  for (const name of readdirSync(dir).sort()) {
    const path = join(dir, name);
    if (statSync(path).isDirectory()) yield* walk(path);
    else if (name.endsWith('.test.ts')) yield path;
  }
}

const endsWith = (name, end) => `/${name}`.endsWith(`/${end}`);

const isTestCode = (name) => /^test\/|\.test\.ts$|\/test-support\//.test(name);
const textOf = (name) => readFileSync(join(root, name), 'utf8');

const importLine =
  /^(?:import|export) (?!type )[^;]*?'(\.[^']*\.ts)';|\bimport\('(\.[^']*\.ts)'\)/gm;
const knownImports = new Map();

function directImportsOf(name) {
  if (!knownImports.has(name)) {
    const resolve = ([, path, late]) => posix.join(posix.dirname(name), path ?? late);
    const paths = [...textOf(name).matchAll(importLine)].map(resolve);
    // Some tests have the text of an import in a string.
    knownImports.set(
      name,
      paths.filter((path) => existsSync(join(root, path))),
    );
  }
  return knownImports.get(name);
}

/** The file and what it imports, directly or through other test code. */
function importsOf(name) {
  const found = new Set([name]);
  for (const one of found) {
    if (isTestCode(one)) for (const path of directImportsOf(one)) found.add(path);
  }
  return found;
}

/** The file and its harnesses. */
export const testCodeOf = (name) => [...importsOf(name)].filter(isTestCode);

/** Whether a test plays only a part of its tables unless WHOLE=1 is set. */
export const isSampled = (name) => importsOf(name).has('src/base/test-support/sample.ts');

/** The word before `.test.ts` names the suite. */
export function suiteOf(name) {
  const [, word = 'quick'] = /\.(slow|sim|cluster|interop)\.test\.ts$/.exec(name) ?? [];
  return word === 'sim' ? 'simulated' : word;
}

/** Whether .ci/run plays a file. The others are left to .ci/full. */
export const isInShortTier = (name) =>
  suiteOf(name) === 'quick' || shortTier.some((end) => endsWith(name, end));

/** How the runner treats a file; see `runTests`. */
export function limitsOf(name, isWhole = process.env.WHOLE === '1') {
  const suite = suiteOf(name);
  // Simulations give way to all other work in .ci/run.
  const isLong = isWhole || suite === 'simulated';
  // The cluster suite is one file, in which a step must not wait for the processor.
  // The large cluster of the dashboard takes both cores, and checks by the clock how soon a lost server is shown.
  // Installing from git is one command with a minute of processor time, which exceeds its time limit beside twenty other processes.
  // The pairs of operations keep five servers busy, under applications that wait only four seconds.
  const alone = [
    'leaders/process-pairs.slow.test.ts',
    'dashboard/large-cluster.interop.test.ts',
    'embed/git-package.interop.test.ts',
  ];
  const isAlone = suite === 'cluster' || alone.some((end) => name.endsWith(end));
  return { isAlone, msMax: isLong ? 4_800_000 : 600_000 };
}

/** The paths of all of them in the project, in the order in which they should begin. */
export function findTests() {
  const names = [...walk(join(root, 'test')), ...walk(join(root, 'src'))].map((path) =>
    relative(root, path).replaceAll('\\', '/'),
  );
  for (const end of shortTier) {
    const { length } = names.filter((name) => endsWith(name, end));
    if (length !== 1) throw new Error(`scripts/short-tier.mjs: ${length} files end with ${end}`);
  }
  const placeOf = (name) => 2 * Number(suiteOf(name) === 'quick') + Number(!longer.test(name));
  return names.sort((a, b) => placeOf(a) - placeOf(b));
}

/** Whether a test takes its seed from src/base/test-support/seeds.ts. */
export const isRandom = (name) => importsOf(name).has('src/base/test-support/seeds.ts');
