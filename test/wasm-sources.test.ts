import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import loadWabt from 'wabt';
import { projectRoot } from '../src/base/test-support/project-root.ts';

const read = (path: string): string => readFileSync(join(projectRoot, path), 'utf8');

/** What makes the product instantiate each module. The arena does so when it is first imported. */
const instantiators: Record<string, () => Promise<unknown>> = {
  'src/base/arena.wat': () => import('../src/base/arena.ts'),
  'src/codec/highway-hash-wasm.wat': async () =>
    (await import('../src/codec/highway-hash-wasm.ts')).instantiateHighway(),
  'src/codec/s2-wasm.wat': async () => (await import('../src/codec/s2-wasm.ts')).fastS2(),
};

for (const [source, instantiate] of Object.entries(instantiators)) {
  test(`${source} assembles to the bytes that the product instantiates`, async (t) => {
    const { buffer } = (await loadWabt()).parseWat(source, read(source)).toBinary({});
    const { mock } = t.mock.method(WebAssembly, 'Module');
    await instantiate();
    assert.equal(mock.callCount(), 1);
    const [{ arguments: given, error }] = mock.calls as [(typeof mock.calls)[number]];
    assert.ok(
      Buffer.compare(given[0], buffer) === 0,
      `the embedded bytes differ from ${source}: run node scripts/assemble-wasm.ts`,
    );
    assert.ifError(error);
  });
}

test('every WebAssembly module has a source that is compared here', () => {
  const sources = globSync('src/**/*.ts', { cwd: projectRoot, exclude: ['**/*.test.ts'] })
    .filter((path) => /WebAssembly\.(Module|compile|instantiate)\(/.test(read(path)))
    .map((path) => path.replaceAll('\\', '/').replace(/\.ts$/, '.wat'));
  assert.deepEqual(sources.sort(), Object.keys(instantiators));
});
