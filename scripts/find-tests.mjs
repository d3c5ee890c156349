// The test files of the project, the suite of each, and which of them are random.
import { readdirSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { root } from './setup.mjs';
import { slowTests } from './slow-tests.mjs';

export const suites = ['quick', 'slow', 'cluster', 'interop'];

/** They begin right after the slow ones. */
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

/** Every file is in exactly one. */
export function suiteOf(name) {
  if (name.endsWith('.interop.test.ts')) return 'interop';
  if (endsWith(name, 'jetstream/replay-cluster.test.ts')) return 'cluster';
  return slowTests.some((end) => endsWith(name, end)) ? 'slow' : 'quick';
}

function placeOf(name) {
  const place = slowTests.findIndex((end) => endsWith(name, end));
  return place >= 0 ? place : slowTests.length + Number(!longer.test(name));
}

/** The paths of all of them in the project, in the order in which they should begin. */
export function findTests() {
  const names = [...walk(join(root, 'test')), ...walk(join(root, 'src'))].map((path) =>
    relative(root, path).replaceAll('\\', '/'),
  );
  for (const end of slowTests) {
    const { length } = names.filter((name) => endsWith(name, end));
    if (length !== 1) throw new Error(`scripts/slow-tests.mjs: ${length} files end with ${end}`);
  }
  return names.sort((a, b) => placeOf(a) - placeOf(b));
}

/** Whether a test takes its seed from src/base/test-support/seeds.ts, by itself or by what it imports. */
export function isRandom(name, inputs, seen = new Set()) {
  if (name.endsWith('src/base/test-support/seeds.ts')) return true;
  if (seen.has(name)) return false;
  seen.add(name);
  return (inputs[name]?.imports ?? []).some(({ path }) => isRandom(path, inputs, seen));
}
