import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { fileErrorText } from '../../base/error-text.ts';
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

test('the errors of writes and syncs name the file only to operators', {
  skip: process.platform !== 'linux',
}, async (t) => {
  const path = '/dev/full';
  const handle = await nodeDisk.open(path, 'r+');
  t.after(() => handle.close());
  const bytes = Buffer.alloc(1);
  const named = (error: Error) => {
    assert.doesNotMatch(error.message, /full'/, 'clients get this text');
    assert.match(fileErrorText(error), /^E[A-Z]+: .* '\/dev\/full'$/);
    return true;
  };
  await assert.rejects(handle.write(bytes, 0, 1, 0), named);
  await assert.rejects(handle.writev([bytes, bytes], 0), named);
  assert.throws(() => handle.writeNow?.(bytes, 0), named);
  await assert.rejects(handle.datasync(), named);
  await assert.rejects(handle.sync(), named);
  await assert.rejects(handle.truncate(0), named);
});
