// The test files of the project, and which of them are random.
import { readdirSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { root } from './setup.mjs';

/** They begin first. */
const slow =
  /^test\/(conformance|crash|sim|replication|release|embed|auth-matrix|mqtt)\/|^test\/interop\/(python|javascript|go)\./;

function* walk(dir) {
  for (const name of readdirSync(dir).sort()) {
    const path = join(dir, name);
    if (statSync(path).isDirectory()) yield* walk(path);
    else if (name.endsWith('.test.ts')) yield path;
  }
}

/** Paths in the project of those that contain one of the texts; without texts, of those that need nothing but Node. */
export function findTests(texts = []) {
  return [...walk(join(root, 'test')), ...walk(join(root, 'src'))]
    .map((path) => relative(root, path).replaceAll('\\', '/'))
    .filter((name) =>
      texts.length > 0
        ? texts.some((text) => name.includes(text))
        : !/\.interop\.test\.ts$/.test(name),
    )
    .sort((a, b) => Number(slow.test(b)) - Number(slow.test(a)));
}

/** Whether a test takes its seed from src/base/seeds.ts, by itself or by what it imports. */
export function isRandom(name, inputs, seen = new Set()) {
  if (name.endsWith('src/base/seeds.ts')) return true;
  if (seen.has(name)) return false;
  seen.add(name);
  return (inputs[name]?.imports ?? []).some(({ path }) => isRandom(path, inputs, seen));
}
