import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inProject, run } from '../release/programs.ts';

const onLinux = { skip: process.platform !== 'linux' };

test('24 busy replicated streams stay below a limit of 256 MiB', onLinux, (t) => {
  const bench = [process.execPath, inProject('scripts/bench.mjs')];
  const table = run([...bench, 'sizing', '--only', 'streams', '--scale', '0.5']);
  assert.match(table, /\| 256 MiB \| \d+ MiB \| ok \|/);
  t.diagnostic(table.trim().split('\n').at(-1)!);
});
