import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, posix } from 'node:path';
import { test } from 'node:test';

/** What the check says of a source tree in which each file imports a type from the one named. */
function check(tree: Record<string, string>): [number | null, string] {
  const src = mkdtempSync(join(tmpdir(), 'tnatsd-layers-'));
  try {
    for (const [file, target] of Object.entries(tree)) {
      mkdirSync(dirname(join(src, file)), { recursive: true });
      const spec = `./${posix.relative(posix.dirname(file), target)}`;
      writeFileSync(join(src, file), `import type {\n  X,\n} from '${spec}';\n`);
    }
    const { status, stderr } = spawnSync(process.execPath, ['scripts/check-layers.mjs', src], {
      encoding: 'utf8',
    });
    return [status, stderr.trim()];
  } finally {
    rmSync(src, { recursive: true });
  }
}

test('an import may run downward, and neither upward nor sideways', () => {
  assert.deepEqual(
    check({ 'jetstream/meta/a.ts': 'jetstream/api/b.ts', 'jetstream/api/b.ts': 'store/c.ts' }),
    [0, ''],
  );
  for (const [file, target, error] of [
    ['store/a.ts', 'jetstream/api/b.ts', 'store (3) may not import jetstream (9)'],
    ['jetstream/consumer/a.ts', 'jetstream/meta/b.ts', 'consumer (4) may not import meta (11)'],
    [
      'jetstream/sourcing/a.ts',
      'jetstream/consumer/b.ts',
      'sourcing (4) may not import consumer (4)',
    ],
    [
      'jetstream/consumer/state/a.ts',
      'jetstream/context/b.ts',
      'consumer/state (2) may not import context (2)',
    ],
    ['store/a.ts', 'store/test-support/b.ts', 'store/test-support/b.ts is for tests only'],
  ] as const) {
    assert.deepEqual(check({ [file]: target }), [1, `src/${file}:3: ${error}`]);
  }
});

test('a new folder has to be given a layer', () => {
  assert.deepEqual(check({ 'jetstream/new/a.ts': 'base/b.ts' }), [
    1,
    'src/jetstream/new/a.ts: lies in no layer',
  ]);
});

test('ten files may import each other, and eleven may not', () => {
  const ring = (size: number) =>
    Object.fromEntries(
      Array.from({ length: size }, (_, i) => [`base/${i}.ts`, `base/${(i + 1) % size}.ts`]),
    );
  assert.deepEqual(check(ring(10)), [0, '']);
  const [status, error] = check(ring(11));
  assert.deepEqual([status, error.split(':')[0]], [1, '11 files import each other, and 10 may']);
});
