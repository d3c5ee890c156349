import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PathMap } from './path-map.ts';
import { isInside } from './replay.ts';

const paths = ['a', 'a/b', 'a/b/c', 'a/bc', 'a/b/d', 'b', '/a/b'];

test('finds what a walk over all paths finds, whichever are set and deleted', () => {
  for (let set = 0; set < 2 ** paths.length; set++) {
    const map = new PathMap<string>();
    const kept = paths.filter((_, i) => set & (1 << i));
    for (const path of paths) map.set(path, path);
    for (const path of paths) if (!kept.includes(path)) map.delete(path);
    for (const asked of [...paths, '/a', 'a/b/c/e']) {
      assert.deepEqual(map.inside(asked).sort(), kept.filter((one) => isInside(one, asked)).sort());
      assert.equal(
        map.around(asked),
        kept.findLast((one) => isInside(asked, one)),
      );
    }
  }
});

test('keeps the order in which paths were set last, and nothing of deleted ones', () => {
  const map = new PathMap<number>();
  for (const path of ['a/b', 'a/c/d', 'a/b']) map.set(path, 1);
  assert.deepEqual(
    [...map.entries()].map(([path]) => path),
    ['a/c/d', 'a/b'],
  );
  for (const path of ['a/b', 'a/c/d']) map.delete(path);
  assert.deepEqual(map, new PathMap());
});

test('lists what is directly in a directory, also in the topmost one', () => {
  const map = new PathMap<number>();
  for (const path of ['a/b', 'a/c/d', 'e']) map.set(path, 1);
  assert.deepEqual([...map.childrenOf('a')], ['a/b', 'a/c']);
  assert.deepEqual([...map.childrenOf('')], ['a', 'e']);
});
