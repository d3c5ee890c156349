import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { nodeDisk } from './node-disk.ts';

test('the error of a read names the file', { skip: process.platform === 'win32' }, async (t) => {
  const path = tmpdir();
  const handle = await nodeDisk.open(path, 'r');
  t.after(() => handle.close());
  await assert.rejects(handle.read(Buffer.alloc(1), 0, 1, 0), {
    code: 'EISDIR',
    path,
    message: `EISDIR: illegal operation on a directory, read '${path}'`,
  });
});
